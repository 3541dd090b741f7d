# A value that is missing below a secret key.
output "table" {
  value     = [for entry in { (substr(var.sensitive, 0, 12)) = {} } : entry.ttl]
  sensitive = true
}
