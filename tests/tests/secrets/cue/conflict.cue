package demo

$leaky: token: =~"^x"
leaky_thing: a: {input: =~"^x", unstored: =~"^x", manifest: stringData: a: =~"^x"}
