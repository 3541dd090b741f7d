resource "terraform_data" "login" {}

provider "tls" {
  proxy {
    from_env = terraform_data.login.id == ""
  }
}

resource "tls_private_key" "key" {
  algorithm = "ED25519"
}
