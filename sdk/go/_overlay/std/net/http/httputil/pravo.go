package httputil

import (
	"net/http"
	_ "unsafe" // for go:linkname
)

// The original renders a request by sending it to a connection in memory. The host would send it to the server.
func DumpRequestOut(req *http.Request, body bool) ([]byte, error) {
	copied := withoutHost(req)
	dump, err := originalDumpRequestOut(copied, body)
	req.Body = copied.Body
	return dump, err
}

//go:linkname withoutHost net/http.withoutHost
func withoutHost(*http.Request) *http.Request
