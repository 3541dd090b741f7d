variable "name" {}

resource "random_integer" "number" {
  min     = 1
  max     = 1
  keepers = { name = var.name }
}

resource "terraform_data" "named" {
  for_each = { x = 1 }
  input    = var.name
}

output "name" {
  value = terraform_data.named["x"].input
}
