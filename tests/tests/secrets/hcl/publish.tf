output "given" {
  value     = var.sensitive
  sensitive = true
}

output "manifest" {
  value     = leaky_thing.a.manifest
  sensitive = true
}
