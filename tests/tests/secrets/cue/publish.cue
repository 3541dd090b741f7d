package demo

$publish: {given: second, fetched: _entry, echo: "is \(copy)", manifest: leaky_thing.a.manifest}
