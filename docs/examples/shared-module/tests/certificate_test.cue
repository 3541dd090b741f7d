package example

import "pravo.dev/test"

tests: [string]: test.#Test

tests: "a certificate is renewed in the last third of its life": steps: [{
	command: "plan"
	tags: days: 30
	expect: values: api: certificate: {validity_period_hours: 720, early_renewal_hours: 240}
}]

tests: "a long life is refused": steps: [{
	command: "plan"
	tags: days: 1000
	error: {path: "api.days", contains: "<=398"}
}]

tests: "a URL is not a host": steps: [{
	command: "plan"
	tags: hosts: "https://api.internal"
	error: path: "api.hosts"
}]

tests: "another host needs a new certificate, but no new key": steps: [{
	command: "apply"
}, {
	command: "plan"
	tags: hosts: "api.internal,admin.internal"
	// The schema does not say this, because it depends on the values.
	mock: resources: tls_locally_signed_cert: replaces: ["cert_request_pem"]
	expect: actions: {
		"api.certificate":       "replace"
		"api.key":               "no-op"
		"authority.certificate": "no-op"
	}
}]

// The provider only computes, so it can run instead of its mock.
tests: "the real provider signs the certificate": {
	real: ["hashicorp/tls"]
	steps: [{
		command: "apply"
		expect: values: api: certificate: cert_pem: =~"^-----BEGIN CERTIFICATE-----\n"
	}]
}
