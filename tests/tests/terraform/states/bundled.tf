terraform {
  required_providers {
    random = { source = "hashicorp/random", version = "~> 3.0" }
    null   = { source = "hashicorp/null", version = ">= 3.0, < 4.0" }
    time   = { source = "hashicorp/time", version = "~> 0.9" }
    tls    = { source = "hashicorp/tls", version = "~> 4.0" }
    local  = { source = "hashicorp/local", version = "~> 2.4" }
  }
}

provider "random" { alias = "other" }

provider "tls" {
  proxy { from_env = false }
}

resource "random_bytes" "a" { length = 8 }
resource "random_id" "a" {
  provider    = random.other
  byte_length = "4"
  prefix      = "p-"
  keepers     = { number = 1, nothing = null, secret = sensitive("hunter2") }
}
resource "random_integer" "a" {
  min  = 1
  max  = 100
  seed = 7
}
resource "random_password" "a" {
  length           = 12
  override_special = "!"
}
resource "random_pet" "a" {}
resource "random_shuffle" "a" {
  input        = toset(["a", "b", "c"])
  result_count = 2
}
resource "random_string" "a" {
  length  = 6
  special = false
}
resource "random_uuid" "a" {}
resource "random_uuid4" "a" {}
resource "random_uuid7" "a" {}

resource "null_resource" "plain" {}
resource "null_resource" "a" { triggers = { pet = random_pet.a.id, password = random_password.a.result } }
data "null_data_source" "a" { inputs = { a = "b" } }

resource "time_static" "a" {}
resource "time_offset" "a" {
  base_rfc3339 = time_static.a.rfc3339
  offset_days  = 7
}
resource "time_rotating" "a" { rotation_years = 1 }
resource "time_sleep" "a" {
  create_duration = "1ms"
  triggers        = { at = time_offset.a.unix }
}

resource "tls_private_key" "ca" { algorithm = "ED25519" }
resource "tls_private_key" "web" { algorithm = "ECDSA" }
resource "tls_self_signed_cert" "ca" {
  private_key_pem       = tls_private_key.ca.private_key_pem
  is_ca_certificate     = true
  validity_period_hours = 48
  allowed_uses          = ["cert_signing"]
  subject {
    common_name    = "Example CA"
    street_address = ["1 Main Street"]
  }
}
resource "tls_self_signed_cert" "without_subject" {
  private_key_pem       = tls_private_key.web.private_key_pem
  validity_period_hours = 48
  allowed_uses          = []
}
resource "tls_cert_request" "web" {
  private_key_pem = tls_private_key.web.private_key_pem
  dns_names       = ["web.example"]
  dynamic "subject" {
    for_each = ["web.example"]
    content { common_name = subject.value }
  }
}
resource "tls_locally_signed_cert" "web" {
  cert_request_pem      = tls_cert_request.web.cert_request_pem
  ca_private_key_pem    = tls_private_key.ca.private_key_pem
  ca_cert_pem           = tls_self_signed_cert.ca.cert_pem
  validity_period_hours = 24
  allowed_uses          = ["server_auth"]
}
data "tls_public_key" "web" { private_key_pem = tls_private_key.web.private_key_pem }
data "tls_certificate" "web" { content = tls_locally_signed_cert.web.cert_pem }

resource "local_file" "a" {
  filename = "${path.module}/out/pet.txt"
  content  = random_pet.a.id
}
resource "local_sensitive_file" "a" {
  filename = "${path.module}/out/key.pem"
  content  = tls_private_key.web.private_key_pem
}
data "local_file" "a" { filename = local_file.a.filename }
data "local_sensitive_file" "a" { filename = local_sensitive_file.a.filename }

output "read" {
  value = {
    name        = tls_self_signed_cert.ca.subject[0].common_name
    no_subject  = tls_self_signed_cert.without_subject.subject
    chain_id    = data.tls_certificate.web.id
    certificate = data.tls_certificate.web.certificates
    key         = data.tls_public_key.web.public_key_openssh
    shuffled    = random_shuffle.a.result
    inputs      = data.null_data_source.a.outputs
    file        = data.local_file.a.content
    parsed      = provider::time::rfc3339_parse(time_offset.a.rfc3339)
    duration    = provider::time::duration_parse("90m")
    exists      = provider::local::direxists(".")
  }
}
output "secret" {
  value     = [random_password.a, data.local_sensitive_file.a.content]
  sensitive = true
}
