package demo

import "strings"

// An output that is named after a secret.
$publish: (strings.SliceRunes(second, 0, 12)): 1
