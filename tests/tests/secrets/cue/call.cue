package demo

failed: $leaky.#Resource.leaky_thing & {
	unstored: ($leaky.#Function.reject & {text: "\(second) \(once.text)"}).result
}
