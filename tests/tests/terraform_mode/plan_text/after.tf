resource "terraform_data" "counted" { count = 2 }
resource "terraform_data" "keyed" { for_each = toset(["a", "c d"]) }
resource "terraform_data" "now_counted" { count = 1 }
resource "terraform_data" "new_name" { input = "moved" }
resource "terraform_data" "new_and_edited" { input = "second" }
resource "terraform_data" "source" { input = 2 }
resource "terraform_data" "triggered" {
  lifecycle { replace_triggered_by = [terraform_data.source] }
}
resource "terraform_data" "secret" { triggers_replace = "${var.token}-2" }

moved {
  from = terraform_data.old_name
  to   = terraform_data.new_name
}
moved {
  from = terraform_data.old_and_edited
  to   = terraform_data.new_and_edited
}
moved {
  from = terraform_data.moved_and_gone
  to   = terraform_data.undeclared
}
removed {
  from = terraform_data.forgotten
  lifecycle { destroy = false }
}

import {
  to = random_integer.imported
  id = "3,1,5"
}
resource "random_integer" "imported" {
  min = 1
  max = 5
}
import {
  to = random_integer.imported_and_replaced
  id = "3,1,5"
}
resource "random_integer" "imported_and_replaced" {
  min = 1
  max = 6
}
import {
  to = terraform_data.imported_and_edited
  id = "theirs"
}
resource "terraform_data" "imported_and_edited" { input = "new" }

data "local_file" "unknown" { filename = terraform_data.new_file.output }
resource "terraform_data" "new_file" { input = "child/main.tf" }
data "local_file" "waiting" {
  filename   = "child/main.tf"
  depends_on = [terraform_data.source]
}

resource "random_pet" "early" {
  keepers = { same = "a", edited = "B", added = "d" }
  lifecycle { create_before_destroy = true }
}
resource "random_password" "password" { length = 9 }

resource "tls_self_signed_cert" "site" {
  private_key_pem       = tls_private_key.key.private_key_pem
  validity_period_hours = 100000
  allowed_uses          = ["server_auth"]
  dns_names             = ["a.test", "b.test", "c.test", "new.test", "d.test", "e.test"]
  subject {
    common_name  = "b.test"
    organization = "Shop"
  }
}
resource "tls_cert_request" "new" {
  private_key_pem = tls_private_key.key.private_key_pem
  subject { common_name = "c.test" }
}

module "kept" {
  source = "./child"
  size   = 2
}

output "added" { value = terraform_data.new_file.output }
output "edited" { value = { a = 2, b = "same" } }
output "secret" {
  value     = "${var.token}-2"
  sensitive = true
}
