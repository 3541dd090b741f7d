package demo

import (
	"encoding/json"
	"strings"
)

#Checked: {password: string, checked: password & =~"^x"}
_start: strings.SliceRunes(second, 0, 12)

invalidField: #Checked & json.Unmarshal(json.Marshal({password: _start}))
invalidKey: json.Unmarshal(json.Marshal({(_start): 1})) & {[string]: string}
