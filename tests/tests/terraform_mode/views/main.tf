terraform {
  required_providers {
    tls = { source = "hashicorp/tls", version = ">= 4.0" }
  }
}

provider "tls" {
  alias = "direct"
  proxy {
    from_env = false
  }
}

variable "stage" {
  description = "Changes between the applies"
  type        = string
}

variable "token" {
  default   = "open-sesame"
  sensitive = true
}

variable "zones" {
  type    = set(string)
  default = ["b", "a"]
}

resource "terraform_data" "kept" {
  input = { zones = var.zones, "a b" = [1, null, {}], text = "one\ntwo\n", none = null }
}

resource "terraform_data" "updated" {
  count = 2
  input = { stage = var.stage, token = var.token, ids = [count.index, terraform_data.replaced.id] }
}

resource "terraform_data" "replaced" {
  triggers_replace = var.stage
  depends_on       = [terraform_data.kept]
  lifecycle {
    create_before_destroy = true
  }
}

resource "terraform_data" "spoilt" {
  provisioner "local-exec" {
    command = "true"
  }
}

resource "tls_private_key" "key" {
  provider  = tls.direct
  algorithm = "ED25519"
}

resource "tls_cert_request" "request" {
  private_key_pem = tls_private_key.key.private_key_pem
  dns_names       = [upper("a"), "b"]
  subject {
    common_name = "example"
  }
}

data "tls_public_key" "key" {
  private_key_pem = tls_private_key.key.private_key_pem
}

data "tls_public_key" "deferred" {
  private_key_pem = terraform_data.replaced.id == "" ? "" : tls_private_key.key.private_key_pem
}

module "child" {
  source   = "./child"
  for_each = toset(["always", var.stage])
  name     = each.key
}

output "token" {
  value     = var.token
  sensitive = true
}

output "stage" {
  description = "As given"
  value       = var.stage
}

output "nothing" {
  value = null
}

output "partly_known" {
  value = { id = terraform_data.updated[0].input.ids[1], name = module.child["always"].name }
}

output "shapes" {
  value = {
    set   = var.zones
    rules = toset([{ port = 22 }, { port = 100 }])
    list  = tolist([1.5, 2])
    map   = tomap({ "a b" = true })
    empty = [[], {}, tolist([]), tostring(null), null]
    text  = ["one\ntwo\n", "\"$${x}\"\t"]
  }
}

output "text" {
  value = "one\n  two"
}
