package demo

import (
	"encoding/json"
	"strings"
)

// The field has only the start of the secret, so masking the whole text cannot hide it.
#Login: {password: string, hint: password}
_login: #Login & json.Unmarshal(json.Marshal({password: strings.SliceRunes(second, 0, 12)}))

leaky_thing: decoded: $leaky.#Resource.leaky_thing & {input: _login.hint}
