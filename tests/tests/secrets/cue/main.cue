package demo

import "pravo.dev/providers/test/leaky"

first:  string @tag(login)
second: string @tag(sensitive) @sensitive()
third:  string @tag(write_only)
fourth: string @tag(kubernetes)

$leaky: leaky.#Provider & {
	$source: "file:leaky.wasm"
	$allow: GRANTS
	url:   "SERVER"
	token: first
}

entry:  $leaky.#Data.leaky_entry
_entry: entry.text @sensitive()
once:   $leaky.#Ephemeral.leaky_lease

leaky_thing: a: $leaky.#Resource.leaky_thing & {
	input:    second
	fetched:  _entry
	unstored: third
	lease:    once.text
	manifest: {kind: "Secret", stringData: a: fourth}
	note: "dummy"
	$lifecycle: ignore_changes: ["note"]
}
leaky_thing: b: $leaky.#Resource.leaky_thing & {input: leaky_thing.a.echo}

copy: leaky_thing.a.echo
