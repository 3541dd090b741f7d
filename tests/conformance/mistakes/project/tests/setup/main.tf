resource "random_string" "name" {
  length = 6
}

output "name" {
  value = upper(random_string.name.result)
}
