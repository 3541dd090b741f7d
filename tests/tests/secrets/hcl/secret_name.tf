# An output with a key that is a secret. The name of an output block is always written out.
output "named" {
  value = { (substr(var.sensitive, 0, 12)) = 1 }
}
