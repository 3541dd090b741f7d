package demo

// Each resource of optional.cue is gone because of a secret, which its reason must not show.
#Thing: $leaky.#Resource.leaky_thing & {input: "any"}

if first == "other" {leaky_thing: login: #Thing}
if second == "other" {leaky_thing: sensitive: #Thing}
if "-\(third)" == "other" {leaky_thing: unstored: #Thing}
if len(fourth) > 100 {leaky_thing: kubernetes: #Thing}
if entry.text == "other" || _entry == "other" {leaky_thing: fetched: #Thing}

leaky_thing: variant: *(#Thing & {_kind: "other"}) | {}
leaky_thing: variant: _kind: first

_rows: (second): {}
if _rows[first] != _|_ {leaky_thing: key: #Thing}
