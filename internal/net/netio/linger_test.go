package netio

import (
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/testkit"
)

// The client sends more than the kernel buffers before it reads, whether or not Closed has been called.
func TestGracefulCloseTakesALongPipeline(t *testing.T) {
	testkit.Slow(t)
	drivers(t, func(t *testing.T, o Options) {
		o.Clock = clock.NewManual(0) // the client never counts as silent
		_, _, addr := start(t, o)
		for _, size := range []int{1, 512 << 10, 16 << 20} {
			c := dial(t, addr)
			c.send("big %d\nquit\n%s", size, strings.Repeat("echo never\n", 2<<20))
			c.expect(strings.Repeat("x", size))
			c.expect("+bye")
			c.expectEOF()
			c.Close()
		}
	})
}

func TestLingeringEnds(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		now := clock.NewManual(0)
		o.Clock = now
		_, h, addr := start(t, o)
		for range 2 { // the second loop has no Cron otherwise
			c, conn := dial(t, addr), h.only()
			c.send("quit\n")
			c.expect("+bye")
			h.expectClosed(conn, nil)
			testkit.Eventually(t, "a reset", func() bool {
				now.Advance(closeTimeout)
				_, err := c.Write([]byte("echo never\n"))
				return err != nil
			})
		}
	})
}
