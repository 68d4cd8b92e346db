package member

import (
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/net/netio"
	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
)

func TestForwardingGivesUpOnASilentLeader(t *testing.T) {
	var caller sync.WaitGroup
	defer caller.Wait()
	ours, leader := net.Pipe()
	defer leader.Close()
	f := &forwarder{d: &driver{tasks: tasks{timeout: time.Millisecond}}}
	f.idle.Store(pipeKey{session: 1}, &idlePipe{client.NewConn(losingConn{ours})})

	var err error
	var hasReturned atomic.Bool
	caller.Go(func() {
		_, err = f.call(1, netio.Origin{}, []string{"PUBLISH", "news", "x"}, exchange)
		hasReturned.Store(true)
	})
	testkit.Eventually(t, "the end of the call", hasReturned.Load)
	if !errors.Is(err, quorum.ErrUnknown) {
		t.Errorf("got %v, want an unknown outcome", err)
	}
}

// losingConn loses all that is written.
type losingConn struct{ net.Conn }

func (losingConn) Write(b []byte) (int, error) { return io.Discard.Write(b) }
