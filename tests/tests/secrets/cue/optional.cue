package demo

for name in ["login", "sensitive", "unstored", "kubernetes", "fetched", "variant", "key"] {
	leaky_thing: (name): $leaky.#Resource.leaky_thing & {input: name}
}
