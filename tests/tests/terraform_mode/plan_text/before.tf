resource "terraform_data" "gone" { input = { name = "a", list = [1, 2] } }
resource "terraform_data" "counted" { count = 11 }
resource "terraform_data" "keyed" { for_each = toset(["a", "b"]) }
resource "terraform_data" "now_counted" { for_each = toset(["a"]) }
resource "terraform_data" "old_name" { input = "moved" }
resource "terraform_data" "old_and_edited" { input = "first" }
resource "terraform_data" "moved_and_gone" { input = "nowhere" }
resource "terraform_data" "forgotten" { input = { kept = true } }
resource "terraform_data" "source" { input = 1 }
resource "terraform_data" "triggered" {}
resource "terraform_data" "secret" { triggers_replace = "${var.token}-1" }

resource "random_pet" "early" {
  keepers = { same = "a", edited = "b", removed = "c" }
  lifecycle { create_before_destroy = true }
}
resource "random_password" "password" { length = 8 }

resource "tls_self_signed_cert" "site" {
  private_key_pem       = tls_private_key.key.private_key_pem
  validity_period_hours = 100000
  allowed_uses          = ["server_auth"]
  dns_names             = ["a.test", "b.test", "c.test", "d.test", "e.test"]
  subject {
    common_name  = "a.test"
    organization = "Shop"
  }
}

module "kept" {
  source = "./child"
  size   = 1
}
module "gone" {
  source = "./child"
  size   = 1
}

output "removed" { value = ["a"] }
output "edited" { value = { a = 1, b = "same" } }
output "secret" {
  value     = "${var.token}-1"
  sensitive = true
}
