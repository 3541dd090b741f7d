resource "terraform_data" "new" {}

moved {
  from = terraform_data.old
  to   = terraform_data.new
}

removed {
  from = terraform_data.forgotten
  lifecycle {
    destroy = false
  }
}

resource "terraform_data" "imported" {}

import {
  to = terraform_data.imported
  id = "existing"
}

output "emptied" {
  value = null
}

output "unknown" {
  value = terraform_data.replaced.id
}
