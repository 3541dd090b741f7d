// A small shop on AWS. main.tf beside it is the same project for Terraform.
package shop

import (
	"encoding/json"

	"pravo.dev/providers/hashicorp/aws"
)

$aws: aws.#Provider & {
	region:                      "us-east-1"
	access_key:                  "test"
	secret_key:                  "test"
	skip_credentials_validation: true
	skip_metadata_api_check:     true
	skip_requesting_account_id:  true
	s3_use_path_style:           true
	assume_role: role_arn: "arn:aws:iam::123456789012:role/deploy"
	default_tags: tags: project: "shop"
}

assets: $aws.#Resource.aws_s3_bucket & {
	bucket: "shop-assets"
	tags: tier: "web"
}

access: $aws.#Resource.aws_s3_bucket_policy & {
	bucket: assets.id
	policy: json.Marshal({
		Statement: [{
			Action: "s3:GetObject"
			Effect: "Allow"
			Principal: AWS: role.arn
			Resource: "\(assets.arn)/*"
		}]
		Version: "2012-10-17"
	})
}

orders: $aws.#Resource.aws_sqs_queue & {
	name: "orders"
	tags: tier: "data"
}

carts: $aws.#Resource.aws_dynamodb_table & {
	name:         "carts"
	billing_mode: "PAY_PER_REQUEST"
	hash_key:     "user"
	range_key:    "item"
	attribute: [{name: "user", type: "S"}, {name: "item", type: "S"}]
	ttl: {attribute_name: "expires", enabled: true}
	timeouts: create: "5m"
	tags: tier:       "data"
}

trust: $aws.#Data.aws_iam_policy_document & {
	statement: [{
		actions: ["sts:AssumeRole"]
		principals: [{type: "Service", identifiers: ["ec2.amazonaws.com"]}]
	}]
}

role: $aws.#Resource.aws_iam_role & {
	name:               "web"
	assume_role_policy: trust.json
	tags: tier: "web"
}

vpc: $aws.#Resource.aws_vpc & {
	cidr_block: "10.0.0.0/16"
	tags: tier: "network"
}

for zone, block in {a: "10.0.1.0/24", b: "10.0.2.0/24"} {
	subnets: (zone): $aws.#Resource.aws_subnet & {
		vpc_id:            vpc.id
		availability_zone: "us-east-1\(zone)"
		cidr_block:        block
		tags: tier: "network"
	}
}

firewall: $aws.#Resource.aws_security_group & {
	name:   "web"
	vpc_id: vpc.id
	ingress: [for port in [80, 443] {from_port: port, to_port: port, protocol: "tcp", cidr_blocks: ["10.0.0.0/16"]}]
	egress: [{from_port: 0, to_port: 0, protocol: "-1", cidr_blocks: ["0.0.0.0/0"]}]
	tags: tier: "web"
}

template: $aws.#Resource.aws_launch_template & {
	name:          "web"
	instance_type: "t3.micro"
	vpc_security_group_ids: [firewall.id]
	// The mock of AWS returns the template's own tags in this block.
	$lifecycle: ignore_changes: ["tag_specifications"]
	block_device_mappings: [{device_name: "/dev/sda1", ebs: volume_size: 20}]
	metadata_options: http_tokens: "required"
	tags: tier:                    "web"
}

out: {
	bucket:    assets.arn
	versioned: assets.versioning.enabled
	tags:      vpc.tags_all
}
