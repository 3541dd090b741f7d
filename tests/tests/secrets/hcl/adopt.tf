import {
  to = leaky_thing.adopted
  id = "adopted"
}
