variable "create" {
  type    = bool
  default = false
}

variable "authority" {
  type = object({ name = string, hours = optional(number, 24) })
  validation {
    condition     = var.authority.hours > 0
    error_message = "The validity of ${var.authority.name} must be positive."
  }
}

variable "services" {
  type    = map(object({ port = number, names = list(string) }))
  default = {}
}

locals {
  prefix = lower(var.authority.name)
  ports  = [for service in var.services : service.port]
  limits = { smallest = 8, largest = 32 }
}

resource "tls_private_key" "root" {
  algorithm = "ED25519"
}

resource "tls_self_signed_cert" "root" {
  count                 = var.create ? 1 : 0
  private_key_pem       = tls_private_key.root.private_key_pem
  validity_period_hours = var.authority.hours
  allowed_uses          = ["cert_signing"]
  is_ca_certificate     = true
  subject {
    common_name = local.prefix
  }
}

module "certificate" {
  source    = "./certificate"
  for_each  = var.services
  names     = each.value.names
  key       = tls_private_key.root.private_key_pem
  authority = try(tls_self_signed_cert.root[0].cert_pem, null)
}

module "web" {
  source  = "./service"
  name    = "${local.prefix}-web"
  archive = "dist/web.zip"
  length  = local.limits.largest
}

module "worker" {
  source     = "./service"
  count      = 0
  name       = "worker"
  archive    = "dist/worker.zip"
  length     = local.limits.smallest
  depends_on = [module.web]
}

check "ports" {
  assert {
    condition     = length(distinct(local.ports)) == length(var.services)
    error_message = "Two services of ${var.authority.name} share a port."
  }
}

output "issuer" {
  value = var.create ? tls_self_signed_cert.root[0].subject[0].common_name : null
}

output "certificates" {
  value = { for name, one in module.certificate : name => one.pem }
}

output "releases" {
  value = concat([module.web.release], module.worker[*].release)
}

output "worker" {
  value = try(module.worker[0].release, null)
}
