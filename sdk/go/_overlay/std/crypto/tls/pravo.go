package tls

// The original makes the linker keep the whole handshake in every program that uses net/http. Only a remote server
// asks for a renegotiation, and the connections to those are the host's.
func (c *Conn) handleRenegotiation() error {
	return c.sendAlert(alertNoRenegotiation)
}
