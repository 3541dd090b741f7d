// This shows how to use the module, and is what its tests run.
package example

import (
	"strings"

	pki "example.com/pki/certificate"
)

_hosts: *"api.internal" | string @tag(hosts)
_days:  *90 | int                @tag(days)

authority: pki.#Authority & {name: "Example CA"}

api: pki.#Server & {
	issuer: {certificate: authority.certificate.cert_pem, key: authority.key.private_key_pem}
	hosts: strings.Split(_hosts, ",")
	days:  _days
}
