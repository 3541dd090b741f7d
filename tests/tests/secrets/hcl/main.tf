terraform {
  required_providers {
    leaky = { source = "test/leaky" }
  }
}

variable "login" {}
variable "sensitive" { sensitive = true }
variable "write_only" {}
variable "kubernetes" {}

provider "leaky" {
  url   = "SERVER"
  token = var.login
}

data "leaky_entry" "entry" {}
ephemeral "leaky_lease" "once" {}

resource "leaky_thing" "a" {
  input    = var.sensitive
  fetched  = sensitive(data.leaky_entry.entry.text)
  unstored = var.write_only
  lease    = ephemeral.leaky_lease.once.text
  manifest = { kind = "Secret", stringData = { a = var.kubernetes } }
  note     = "dummy"
  lifecycle { ignore_changes = [note] }
}
resource "leaky_thing" "b" { input = leaky_thing.a.echo }

output "copy" { value = leaky_thing.a.echo }
