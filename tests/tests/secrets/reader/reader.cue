package reader

$settings: roots: demo: redb: path: "../pravo.state"
$roots: demo: {given: _, manifest: _}

invalidValue: $roots.demo.given & =~"^other"
invalidPart: $roots.demo.manifest & {stringData: [string]: =~"^other"}
