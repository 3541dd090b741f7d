// Package certificate issues TLS certificates for internal services.
package certificate

import (
	"list"

	"pravo.dev/providers/hashicorp/tls"
)

// A private certificate authority.
#Authority: {
	$tls: tls.#Provider

	// The name in its certificate.
	name!: string & !=""

	key: $tls.#Resource.tls_private_key & {algorithm: "ECDSA", ecdsa_curve: "P256"}

	certificate: $tls.#Resource.tls_self_signed_cert & {
		private_key_pem: key.private_key_pem
		subject: [{common_name: name}]
		is_ca_certificate:     true
		validity_period_hours: 10 * 365 * 24
		allowed_uses: ["cert_signing"]
	}
}

// A server's key and certificate.
#Server: {
	$tls: tls.#Provider

	// The certificate and the key of the authority that signs it, as PEM.
	issuer!: {certificate!: string, key!: string}
	// The DNS names that it is valid for.
	hosts!: [...=~"^[a-z0-9.*-]+$"] & list.MinItems(1)
	// How long it is valid.
	days: int & >=3 & <=398
	days: *90 | int

	key: $tls.#Resource.tls_private_key & {algorithm: "ECDSA", ecdsa_curve: "P256"}

	request: $tls.#Resource.tls_cert_request & {
		private_key_pem: key.private_key_pem
		subject: [{common_name: hosts[0]}]
		dns_names: hosts
	}

	certificate: $tls.#Resource.tls_locally_signed_cert & {
		cert_request_pem:      request.cert_request_pem
		ca_cert_pem:           issuer.certificate
		ca_private_key_pem:    issuer.key
		validity_period_hours: days * 24
		// An apply in the last third of its life renews it.
		early_renewal_hours: days * 8
		allowed_uses: ["digital_signature", "server_auth"]
	}
}
