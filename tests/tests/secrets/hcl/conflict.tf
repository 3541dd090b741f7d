resource "leaky_thing" "failed" {
  input    = tonumber(var.sensitive)
  unstored = tonumber(ephemeral.leaky_lease.once.text)
}
