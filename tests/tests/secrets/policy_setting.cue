package demo

$settings: policies: ["policy"]
