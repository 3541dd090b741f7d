package demo

leaky_thing: adopted: $leaky.#Resource.leaky_thing & {$import: "adopted", fetched: _entry, unstored: third}
