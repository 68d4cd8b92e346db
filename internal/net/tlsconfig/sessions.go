package tlsconfig

import (
	"crypto/tls"
	"encoding/binary"

	"sigrun/internal/base/clock"
)

// resume lets clients resume sessions for so many seconds, or not at all. There is no
// cache of sessions here: a session is in the ticket that its client keeps, sealed
// with a key that the Config renews every day and forgets with itself. The ticket
// tells when it was made; each connection gets a new one.
func resume(c *tls.Config, clk clock.Clock, on bool, seconds int64) {
	c.SessionTicketsDisabled = !on
	if !on {
		return
	}
	c.WrapSession = func(state tls.ConnectionState, s *tls.SessionState) ([]byte, error) {
		s.Extra = [][]byte{binary.BigEndian.AppendUint64(nil, uint64(clk.Wall()/1e6))}
		return c.EncryptTicket(state, s)
	}
	c.UnwrapSession = func(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
		s, err := c.DecryptTicket(ticket, state)
		if s == nil || err != nil || len(s.Extra) != 1 || len(s.Extra[0]) != 8 {
			return nil, err
		}
		if made := int64(binary.BigEndian.Uint64(s.Extra[0])); clk.Wall()/1e6-made > seconds {
			return nil, nil // a full handshake follows
		}
		return s, nil
	}
}
