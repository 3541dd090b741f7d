//go:build wasip1

package host

import (
	"context"
	"io"
	"maps"
	"net/textproto"
	"runtime"
	"slices"
	"strings"
	"structs"
	"time"
	"unsafe"

	"pravo.dev/sdk/go/internal/abi"
)

// A Request is an HTTP request with its whole body.
type Request struct {
	Method, URL string
	Header      textproto.MIMEHeader
	Body        []byte
	Timeout     time.Duration // if zero, only the host's limit applies
	TLS         TLS
}

// TLS holds a provider's own TLS settings, in PEM. The zero value leaves everything to the host.
type TLS struct {
	Roots            string
	Insecure         bool
	Certificate, Key string
}

// A Response is an HTTP response with its whole body, which is already decompressed.
type Response struct {
	Status int
	Header textproto.MIMEHeader
	Body   []byte
}

// An Outcome has either a response or an error.
type Outcome struct {
	Response    *Response
	Err         error
	MayFitAlone bool // the response was too large, but shared the limit with others
}

// An httpError says why there is no response. It implements [net.Error].
type httpError struct {
	code    uint8
	message string
}

// Positions in the WIT enum.
const (
	timeoutCode    = 5
	lostCode       = 6
	incompleteCode = 7
	tooLargeCode   = 8
)

func (e *httpError) Error() string   { return e.message }
func (e *httpError) Timeout() bool   { return e.code == timeoutCode }
func (e *httpError) Temporary() bool { return e.Timeout() }

// Is matches the errors that Go's own transport returns, which libraries look for before they retry.
func (e *httpError) Is(target error) bool {
	switch e.code {
	case timeoutCode:
		return target == context.DeadlineExceeded
	case lostCode:
		return target == io.EOF
	case incompleteCode:
		return target == io.ErrUnexpectedEOF
	}
	return false
}

type header struct {
	_           structs.HostLayout
	name, value abi.Bytes
}

type body struct {
	_      structs.HostLayout
	isFile bool
	bytes  abi.Bytes
}

type identity struct {
	_                structs.HostLayout
	certificate, key abi.Bytes
}

type tlsOptions struct {
	_        structs.HostLayout
	roots    abi.Option[abi.Bytes]
	insecure bool
	identity abi.Option[identity]
}

type request struct {
	_           structs.HostLayout
	method, url abi.Bytes
	headers     abi.List[header]
	body        abi.Option[body]
	timeoutMs   abi.Option[uint64]
	retry       bool
	saveTo      abi.Option[abi.Bytes]
	tls         abi.Option[tlsOptions]
}

type response struct {
	_       structs.HostLayout
	status  uint16
	headers abi.List[header]
	body    abi.Bytes
}

//go:wasmimport pravo:provider/http@0.2.0 send-all
func sendAll(address, length uint32, results unsafe.Pointer)

// SendAll has the host send requests concurrently, and each only once, as Go would. No goroutine runs until all
// responses have arrived.
func SendAll(requests []*Request) []Outcome {
	var pins abi.Pins
	defer runtime.KeepAlive(&pins)
	lowered := abi.Lower(&pins, requests, func(r *Request) request { return r.lower(&pins) })

	abi.Borrow()
	defer abi.Release()
	var results abi.List[result[response]]
	sendAll(lowered.Address, lowered.Length, unsafe.Pointer(&results))
	return abi.Lift(results, func(r result[response]) Outcome {
		if r.failed {
			code, message := r.failure()
			return Outcome{Err: &httpError{code, message}, MayFitAlone: code == tooLargeCode && len(requests) > 1}
		}
		resp := &Response{Status: int(r.value.status), Header: textproto.MIMEHeader{}, Body: abi.LiftBytes(r.value.body)}
		for _, h := range r.value.headers.View() {
			resp.Header.Add(abi.LiftString(h.name), abi.LiftString(h.value))
		}
		return Outcome{Response: resp}
	})
}

func (r *Request) lower(pins *abi.Pins) request {
	var headers []header
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		for _, value := range r.Header[name] {
			headers = append(headers, header{name: pins.Text(name), value: pins.Bytes([]byte(strings.TrimSpace(value)))})
		}
	}
	return request{
		method:    pins.Text(r.Method),
		url:       pins.Text(r.URL),
		headers:   abi.Pin(pins, headers),
		body:      abi.Option[body]{IsSome: len(r.Body) > 0, Value: body{bytes: pins.Bytes(r.Body)}},
		timeoutMs: abi.Option[uint64]{IsSome: r.Timeout > 0, Value: uint64(r.Timeout.Milliseconds()) + 1},
		tls:       abi.Option[tlsOptions]{IsSome: r.TLS != TLS{}, Value: r.TLS.lower(pins)},
	}
}

func (t TLS) lower(pins *abi.Pins) tlsOptions {
	client := identity{certificate: pins.Text(t.Certificate), key: pins.Text(t.Key)}
	return tlsOptions{
		roots:    abi.Option[abi.Bytes]{IsSome: t.Roots != "", Value: pins.Text(t.Roots)},
		insecure: t.Insecure,
		identity: abi.Option[identity]{IsSome: t.Certificate != "", Value: client},
	}
}
