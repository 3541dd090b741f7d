terraform {
  required_providers {
    terraform = { source = "terraform.io/builtin/terraform" }
  }
}

variable "input" { default = "a" }
variable "trigger" { default = 1 }

resource "terraform_data" "note" {
  input            = provider::terraform::encode_expr(var.input)
  triggers_replace = var.trigger
}

resource "random_pet" "pet" {
  count  = 2
  prefix = terraform_data.note.id
}

ephemeral "random_password" "secret" { length = 8 }

resource "terraform_data" "reader" {
  lifecycle {
    precondition {
      condition     = startswith(ephemeral.random_password.secret.result, "mock-")
      error_message = "The password is not made up."
    }
  }
}
