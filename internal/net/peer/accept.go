package peer

import (
	"errors"
	"net"
	"time"

	"sigrun/internal/base/clock"
)

// acceptPause is the delay after a failed accept, whose usual cause is a lack of file descriptors.
const acceptPause = 50 * time.Millisecond

// Accept returns the next connection of ln, and fails only once ln is closed. It passes any other error to failed, and
// tries again after a pause.
func Accept(ln net.Listener, failed func(error)) (net.Conn, error) {
	for {
		conn, err := ln.Accept()
		if err == nil || errors.Is(err, net.ErrClosed) {
			return conn, err
		}
		failed(err)
		clock.Sleep(acceptPause)
	}
}
