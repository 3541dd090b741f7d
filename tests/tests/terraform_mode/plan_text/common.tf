# What stays the same between `before.tf` and `after.tf`.
terraform {
  required_providers {
    local  = { source = "registry.terraform.io/hashicorp/local" }
    random = { source = "registry.terraform.io/hashicorp/random" }
    tls    = { source = "registry.terraform.io/hashicorp/tls" }
  }
}

variable "token" {
  default   = "correct-horse"
  sensitive = true
}

resource "terraform_data" "tainted" {}
resource "terraform_data" "requested" {}
resource "tls_private_key" "key" { algorithm = "ED25519" }

# The test deletes both files. Only the first has a reader, so only its drift is shown.
resource "local_file" "read" {
  filename = "out/read.txt"
  content  = "one\ntwo\n"
}
resource "local_file" "unread" {
  filename = "out/unread.txt"
  content  = "three"
}
locals { digest = local_file.read.content_md5 }
resource "terraform_data" "reader" { input = local.digest }

output "an_unchanged_output_with_a_long_name" { value = toset(["b", "a"]) }
