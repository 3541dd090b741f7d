# main.cue for Terraform, whose state is then imported.

provider "aws" {
  region                      = "us-east-1"
  access_key                  = "test"
  secret_key                  = "test"
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
  s3_use_path_style           = true
  assume_role { role_arn = "arn:aws:iam::123456789012:role/deploy" }
  default_tags { tags = { project = "shop" } }
}

resource "aws_s3_bucket" "assets" {
  bucket = "shop-assets"
  tags   = { tier = "web" }
}

resource "aws_s3_bucket_policy" "access" {
  bucket = aws_s3_bucket.assets.id
  policy = jsonencode({
    Statement = [{
      Action    = "s3:GetObject"
      Effect    = "Allow"
      Principal = { AWS = aws_iam_role.role.arn }
      Resource  = "${aws_s3_bucket.assets.arn}/*"
    }]
    Version = "2012-10-17"
  })
}

resource "aws_sqs_queue" "orders" {
  name = "orders"
  tags = { tier = "data" }
}

resource "aws_dynamodb_table" "carts" {
  name         = "carts"
  billing_mode = "PAY_PER_REQUEST"
  hash_key     = "user"
  range_key    = "item"
  attribute {
    name = "user"
    type = "S"
  }
  attribute {
    name = "item"
    type = "S"
  }
  ttl {
    attribute_name = "expires"
    enabled        = true
  }
  timeouts { create = "5m" }
  tags = { tier = "data" }
}

data "aws_iam_policy_document" "trust" {
  statement {
    actions = ["sts:AssumeRole"]
    principals {
      type        = "Service"
      identifiers = ["ec2.amazonaws.com"]
    }
  }
}

resource "aws_iam_role" "role" {
  name               = "web"
  assume_role_policy = data.aws_iam_policy_document.trust.json
  tags               = { tier = "web" }
}

resource "aws_vpc" "vpc" {
  cidr_block = "10.0.0.0/16"
  tags       = { tier = "network" }
}

resource "aws_subnet" "subnets" {
  for_each          = { a = "10.0.1.0/24", b = "10.0.2.0/24" }
  vpc_id            = aws_vpc.vpc.id
  availability_zone = "us-east-1${each.key}"
  cidr_block        = each.value
  tags              = { tier = "network" }
}

resource "aws_security_group" "firewall" {
  name   = "web"
  vpc_id = aws_vpc.vpc.id
  dynamic "ingress" {
    for_each = [80, 443]
    content {
      from_port   = ingress.value
      to_port     = ingress.value
      protocol    = "tcp"
      cidr_blocks = ["10.0.0.0/16"]
    }
  }
  egress {
    from_port   = 0
    to_port     = 0
    protocol    = "-1"
    cidr_blocks = ["0.0.0.0/0"]
  }
  tags = { tier = "web" }
}

resource "aws_launch_template" "template" {
  name                   = "web"
  instance_type          = "t3.micro"
  vpc_security_group_ids = [aws_security_group.firewall.id]
  block_device_mappings {
    device_name = "/dev/sda1"
    ebs { volume_size = 20 }
  }
  lifecycle { ignore_changes = [tag_specifications] }
  metadata_options { http_tokens = "required" }
  tags = { tier = "web" }
}
