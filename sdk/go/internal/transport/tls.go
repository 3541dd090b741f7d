//go:build wasip1

package transport

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	_ "unsafe" // for go:linkname

	"pravo.dev/sdk/go/internal/host"
)

// withSystem tells the host that the authorities after it add to the system's.
const withSystem = "# and the system's authorities\n"

// convertTLS refuses the settings that decide whom to trust in a way that the host cannot follow.
func convertTLS(config *tls.Config, hostname string) (host.TLS, error) {
	if config.VerifyPeerCertificate != nil || config.VerifyConnection != nil {
		return host.TLS{}, unsupported("verify certificates with its own code")
	}
	if config.ServerName != "" && config.ServerName != hostname {
		return host.TLS{}, unsupported("use a TLS server name that differs from the URL")
	}
	settings := host.TLS{Insecure: config.InsecureSkipVerify}
	if config.RootCAs != nil {
		roots, err := poolCertificates(config.RootCAs)
		if err != nil {
			return host.TLS{}, err
		}
		settings.Roots = encode("CERTIFICATE", roots...)
		switch hasSystem := includesSystem(config.RootCAs); {
		case hasSystem && len(roots) > 0:
			settings.Roots = withSystem + settings.Roots
		case !hasSystem && len(roots) == 0 && !settings.Insecure:
			// An empty pool trusts nobody, but the host would fall back to the system's authorities.
			return host.TLS{}, &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}
		}
	}
	client, err := clientCertificate(config)
	if err != nil || client == nil || len(client.Certificate) == 0 {
		return settings, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(client.PrivateKey)
	settings.Certificate, settings.Key = encode("CERTIFICATE", client.Certificate...), encode("PRIVATE KEY", key)
	return settings, err
}

func clientCertificate(config *tls.Config) (*tls.Certificate, error) {
	switch {
	case config.GetClientCertificate != nil:
		return config.GetClientCertificate(&tls.CertificateRequestInfo{})
	case len(config.Certificates) > 1:
		return nil, unsupported("choose among several client certificates")
	case len(config.Certificates) == 1:
		return &config.Certificates[0], nil
	}
	return nil, nil
}

func encode(label string, blocks ...[]byte) string {
	var text []byte
	for _, der := range blocks {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der})...)
	}
	return string(text)
}

// poolCertificates is provided by the overlay of crypto/x509.
//
//go:linkname poolCertificates crypto/x509.poolCertificates
func poolCertificates(*x509.CertPool) ([][]byte, error)

//go:linkname includesSystem crypto/x509.includesSystem
func includesSystem(*x509.CertPool) bool
