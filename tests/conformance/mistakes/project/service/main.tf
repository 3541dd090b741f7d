variable "name" {
  type = string
}

variable "archive" {
  type = string
}

variable "length" {
  type = number
  validation {
    condition     = var.length >= 8
    error_message = "The password is too short."
  }
}

variable "paging" {
  type    = bool
  default = false
}

resource "random_password" "login" {
  for_each = toset(["reader", "writer"])
  length   = var.length
  keepers  = { role = each.key }
}

resource "random_pet" "pager" {
  count  = var.paging ? 1 : 0
  prefix = var.name
}

resource "terraform_data" "release" {
  triggers_replace = filebase64sha256(var.archive)
  input            = [for role in ["reader"] : random_password.login[role].id]
  provisioner "local-exec" {
    command     = "echo ${self.id}"
    environment = { PAGER = try(random_pet.pager[0].id, "") }
  }
  lifecycle {
    replace_triggered_by = [random_password.login["writer"].id]
  }
}

output "release" {
  value = terraform_data.release.id
  precondition {
    condition     = can(random_pet.pager[0].prefix) || !var.paging
    error_message = "The pager of ${random_password.login["reader"].id} is missing."
  }
}
