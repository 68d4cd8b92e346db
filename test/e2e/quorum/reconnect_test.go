package quorum

import (
	"net"
	"testing"

	"sigrun/internal/testkit"
)

// Some libraries connect again as soon as a connection closes, and give up if their handshake fails.
func TestClientThatReturnsAtOnceWaitsForTheSuccessor(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	for range testkit.Cases(10, 50) {
		former := g.Leader()
		idle := former.Public.Dial()
		idle.MustDo("PING")
		var socket net.Conn
		dialed := make(chan error, 1)
		go func() {
			_, err := idle.ReceiveAny()
			if testkit.IsClosed(err) {
				socket, err = net.Dial("tcp", former.Public.Addr)
			}
			dialed <- err
		}()
		former.AwaitReply("FAILOVER", "+OK")
		testkit.NoError(t, <-dialed)
		testkit.NewClient(t, socket).MustDo("SELECT", "3")
		g.Settle()
	}
}
