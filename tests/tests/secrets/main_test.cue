package demo

tests: fails: steps: [{command: "apply", expect: resources: "leaky_thing.a": after: {input: "x", manifest: "x"}}]
tests: recorded: {providers: "recorded", unique_names: true, steps: [{command: "apply"}]}
