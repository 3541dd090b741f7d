package x509

import _ "unsafe" // for go:linkname

// poolCertificates returns the certificates of a pool in DER, so that the host can verify servers with them.
//
//go:linkname poolCertificates
func poolCertificates(pool *CertPool) ([][]byte, error) {
	var certificates [][]byte
	for _, lazy := range pool.lazyCerts {
		certificate, err := lazy.getCert()
		if err != nil {
			return nil, err
		}
		certificates = append(certificates, certificate.Raw)
	}
	return certificates, nil
}

// Only the host has the system's authorities, so this pool merely stands for them, as it does on macOS.
func loadSystemRoots() (*CertPool, error) {
	pool := NewCertPool()
	pool.systemPool = true
	return pool, nil
}

//go:linkname includesSystem
func includesSystem(pool *CertPool) bool {
	return pool.systemPool
}
