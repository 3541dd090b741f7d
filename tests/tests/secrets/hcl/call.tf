resource "leaky_thing" "failed" {
  unstored = provider::leaky::reject("${var.sensitive} ${ephemeral.leaky_lease.once.text}")
}
