package http

import (
	"context"
	_ "unsafe" // for go:linkname
)

// roundTripKey is the key of a function in a request's context that handles the request in place of the host.
type roundTripKey struct{}

func (t *Transport) RoundTrip(req *Request) (*Response, error) {
	if own, ok := req.Context().Value(roundTripKey{}).(func(*Transport, *Request) (*Response, error)); ok {
		return own(t, req)
	}
	return roundTripThroughHost(t, req)
}

// withoutHost returns a copy of req that a transport writes to the connection from its own dial function. Only the
// programs that call this contain the original transport.
//
//go:linkname withoutHost
func withoutHost(req *Request) *Request {
	return req.WithContext(context.WithValue(req.Context(), roundTripKey{}, (*Transport).originalRoundTrip))
}

//go:linkname roundTripThroughHost pravo.dev/sdk/go/internal/transport.RoundTrip
func roundTripThroughHost(*Transport, *Request) (*Response, error)
