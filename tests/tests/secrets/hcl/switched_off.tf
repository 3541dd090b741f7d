# Each resource of optional.tf is gone because of a secret, which its reason must not show.
locals {
  joined = "-${var.write_only}"
  none   = [var.login, local.joined, var.kubernetes, data.leaky_entry.entry.text]
}

resource "leaky_thing" "optional" {
  count = contains(local.none, "other") ? 1 : 0
  input = "any"
}
resource "leaky_thing" "marked" {
  count = nonsensitive(var.sensitive == "other") ? 1 : 0
  input = "any"
}
