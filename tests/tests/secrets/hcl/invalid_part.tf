locals {
  start = substr(var.sensitive, 0, 12)
}

resource "leaky_thing" "invalid_field" {
  input = tonumber(jsondecode(jsonencode({ password = local.start })).password)
}
resource "leaky_thing" "invalid_key" {
  input = jsonencode([for key, _ in jsondecode(jsonencode({ (local.start) = 1 })) : tonumber(key)])
}
