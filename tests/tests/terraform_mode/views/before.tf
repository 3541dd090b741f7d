resource "terraform_data" "old" {}

resource "terraform_data" "forgotten" {}

module "removed" {
  source   = "./child"
  for_each = { key = 1 }
  name     = "removed"
}

output "removed" {
  value = 1
}

output "emptied" {
  value = 1
}
