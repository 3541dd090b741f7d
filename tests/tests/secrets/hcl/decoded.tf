# The field has only the start of the secret, so masking the whole text cannot hide it.
locals {
  login = jsondecode(jsonencode({ password = substr(var.sensitive, 0, 12) }))
}

resource "leaky_thing" "decoded" { input = local.login.password }
