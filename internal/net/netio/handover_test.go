package netio

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// onOneLoop runs f for each driver, with a server that has one loop.
func onOneLoop(t *testing.T, f func(t *testing.T, h *lines, addr string)) {
	drivers(t, func(t *testing.T, o Options) {
		o.Loops = 1
		_, h, addr := start(t, o)
		t.Cleanup(func() { close(h.finish) })
		f(t, h, addr)
	})
}

func TestLoopGoesOnDuringASlowTick(t *testing.T) {
	onOneLoop(t, func(t *testing.T, h *lines, addr string) {
		slow, old := dial(t, addr), dial(t, addr)
		old.send("echo half")
		slow.send("echo before\nslow\necho pipelined\n")
		<-h.away
		slow.send("echo later\n")
		slow.expect("+before")

		old.send(" and half\n")
		old.expect("+half and half")
		// Enough to overwrite any input or output that the slow Tick has failed to keep.
		fresh, filler := dial(t, addr), strings.Repeat("x", 1000)
		for range 1000 {
			fresh.send("echo %s\n", filler)
			fresh.expect("+" + filler)
		}

		h.finish <- struct{}{}
		slow.expect("+slow")
		slow.expect("+pipelined")
		slow.expect("+later")
	})
}

func TestSeveralSlowTicksOfOneLoop(t *testing.T) {
	onOneLoop(t, func(t *testing.T, h *lines, addr string) {
		clients := []*client{dial(t, addr), dial(t, addr), dial(t, addr), dial(t, addr)}
		for round := range 20 {
			for i, c := range clients {
				c.send("slow\necho %d %d\n", round, i)
			}
			for range clients {
				<-h.away
			}
			for range clients {
				h.finish <- struct{}{}
			}
			for i, c := range clients {
				c.expect("+slow")
				c.expect(fmt.Sprintf("+%d %d", round, i))
			}
		}
	})
}

func TestInboxIsEmptiedBetweenTwoCrons(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		o.Loops, o.CronEvery = 1, time.Nanosecond // Cron is always due
		_, h, addr := start(t, o)
		t.Cleanup(func() { close(h.finish) })
		pending := false
		postMessage := func(l *Loop) {
			if pending {
				t.Error("Cron ran before the message of the previous Cron was delivered")
			}
			pending = true
			l.Post(func(*Loop) { pending = false })
		}
		h.onCron.Store(&postMessage)

		slow := dial(t, addr)
		slow.send("slow\n")
		<-h.away
		h.finish <- struct{}{}
		slow.expect("+slow")
		slow.send("echo after\n")
		slow.expect("+after")
	})
}

// Whichever goroutine has the loop when the last slow Tick is back, none may be left waiting for it.
func TestCloseWhileSlowTicksRejoin(t *testing.T) {
	const rounds, ticks = 50, 8
	drivers(t, func(t *testing.T, o Options) {
		o.Loops = 1
		for range testkit.Fewer(rounds) {
			s, h, addr := start(t, o)
			var last *Conn
			for range ticks {
				dial(t, addr).send("slow\n")
				last = <-h.away
			}
			closed := make(chan error, 1)
			go func() { closed <- s.Close() }()
			testkit.Eventually(t, "the loop stops", last.Gone)
			close(h.finish)
			testkit.Eventually(t, "Close returns", func() bool { return len(closed) > 0 })
			testkit.NoError(t, <-closed)
		}
	})
}

func TestConnectionOutlivesItsSlowTick(t *testing.T) {
	onOneLoop(t, func(t *testing.T, h *lines, addr string) {
		slow, other := dial(t, addr), dial(t, addr)
		slow.send("slow\n")
		conn := <-h.away
		conn.Loop().Post(func(*Loop) { conn.Close(errKilled) })
		testkit.Eventually(t, "the Tick can tell", conn.Gone)
		for range 3 {
			other.send("echo turn\n")
			other.expect("+turn")
		}
		if _, closed := h.closedWith(conn.ID); closed {
			t.Fatal("Closed was called during the Tick")
		}

		h.finish <- struct{}{}
		testkit.Eventually(t, "Closed is called", func() bool {
			err, _ := h.closedWith(conn.ID)
			return errors.Is(err, errKilled)
		})
	})
}

// reset ends the connection at once, so that the server's writes fail.
func (c *client) reset() {
	socket := c.Conn
	if secure, ok := socket.(*tls.Conn); ok {
		socket = secure.NetConn()
	}
	testkit.NoError(c.t, socket.(*net.TCPConn).SetLinger(0))
	testkit.NoError(c.t, socket.Close())
}

// Each slow Tick sends its reply before the next request runs, and so shows that the peer has gone.
func TestPipelineOutlivesItsPeer(t *testing.T) {
	const requests = 5
	onOneLoop(t, func(t *testing.T, h *lines, addr string) {
		slow := dial(t, addr)
		slow.send("%s", strings.Repeat("slow\n", requests))
		conn := <-h.away
		slow.reset()
		isClosed := func() bool {
			_, closed := h.closedWith(conn.ID)
			return closed
		}
		for ran := 1; ran < requests; ran++ {
			h.finish <- struct{}{}
			testkit.Eventually(t, "the next request or the end", func() bool { return len(h.away) > 0 || isClosed() })
			if isClosed() {
				t.Fatalf("the connection was closed after %d of %d requests", ran, requests)
			}
			<-h.away
		}
		h.finish <- struct{}{}
		testkit.Eventually(t, "Closed is called", isClosed)
	})
}
