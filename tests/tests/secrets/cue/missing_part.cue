package demo

import "strings"

// A value that is missing below a secret key.
$publish: table: (strings.SliceRunes(second, 0, 12)): ttl: int
