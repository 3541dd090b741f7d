package demo

_checked: once.text & =~"^x"
leaky_thing: failed: $leaky.#Resource.leaky_thing & {unstored: _checked}
