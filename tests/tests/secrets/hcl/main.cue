package demo

$terraform: $source: leaky: "file:leaky.wasm"
$terraform: $allow: leaky: GRANTS
