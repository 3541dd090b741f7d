resource "leaky_thing" "optional" {
  count = 1
  input = "any"
}
resource "leaky_thing" "marked" {
  count = 1
  input = "any"
}
