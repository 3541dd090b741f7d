resource "leaky_thing" "failed" {
  unstored = regex("^x", ephemeral.leaky_lease.once.text)
}
