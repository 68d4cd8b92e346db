package server

import (
	"crypto/tls"
	"net"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// TestHandshakeIsAcknowledged: Linux delays an acknowledgement by about 40 ms, so a single
// quicker reply shows that a client with Nagle's algorithm did not wait for one.
func TestHandshakeIsAcknowledged(t *testing.T) {
	s := secure(t, "tls-auth-clients", "no")
	testkit.Eventually(t, "a prompt first reply", func() bool {
		raw, err := net.Dial("tcp", s.addr)
		testkit.NoError(t, err)
		defer raw.Close()
		testkit.NoError(t, raw.(*net.TCPConn).SetNoDelay(false))
		conn := tls.Client(raw, s.ca.Client(nil))
		testkit.NoError(t, conn.Handshake())
		began := time.Now()
		testkit.NewClient(t, conn).MustDo("PING")
		return time.Since(began) < 20*time.Millisecond
	})
}
