run "setup" {
  module {
    source = "./tests/setup"
  }
  assert {
    condition     = length(output.name) == 6
    error_message = "The name has the wrong length."
  }
}
