//go:build wasip1

// Package transport sends the requests of every [http.Transport] through the host. The overlay of net/http links to
// [RoundTrip]. Replacing [http.DefaultTransport] would not do, because most API clients create their own.
package transport

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/textproto"

	"pravo.dev/sdk/go/internal/host"
)

// RoundTrip sends a request with the TLS settings of t. Connections and proxies are the host's business.
func RoundTrip(t *http.Transport, req *http.Request) (*http.Response, error) {
	request, err := convert(t, req)
	if err != nil {
		return nil, err
	}
	response, err := send(req.Context(), request)
	if err != nil {
		return nil, err
	}
	resp := &http.Response{
		Status:        fmt.Sprintf("%d %s", response.Status, http.StatusText(response.Status)),
		StatusCode:    response.Status,
		Proto:         "HTTP/1.1",
		ProtoMajor:    1,
		ProtoMinor:    1,
		Header:        http.Header(response.Header),
		Body:          io.NopCloser(bytes.NewReader(response.Body)),
		ContentLength: int64(len(response.Body)),
		Request:       req,
	}
	if req.Method == http.MethodHead {
		resp.ContentLength = -1
		fmt.Sscan(resp.Header.Get("Content-Length"), &resp.ContentLength)
	}
	return resp, nil
}

func convert(t *http.Transport, req *http.Request) (_ *host.Request, err error) {
	// The client has already turned a user and a password into a header.
	url := *req.URL
	url.User, url.Fragment = nil, ""
	request := &host.Request{
		Method: cmp.Or(req.Method, http.MethodGet),
		URL:    url.String(),
		Header: textproto.MIMEHeader(req.Header),
	}
	if req.Body != nil {
		defer req.Body.Close()
		if request.Body, err = io.ReadAll(req.Body); err != nil {
			return nil, err
		}
	}
	if req.Host != "" && req.Host != url.Host && req.Host != url.Hostname() {
		return nil, unsupported("send a Host header that differs from the URL")
	}
	if url.Scheme == "https" && t.TLSClientConfig != nil {
		request.TLS, err = convertTLS(t.TLSClientConfig, url.Hostname())
	}
	return request, err
}

func unsupported(what string) error {
	return fmt.Errorf("a provider that runs as a component cannot %s", what)
}
