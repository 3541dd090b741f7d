package policy

import "pravo.dev/policy"

plan: policy.#Plan
plan: resources: [=~"leaky_thing.a"]: after: {
	input: =~"^other"
	manifest: stringData: [string]: =~"^other"
}
