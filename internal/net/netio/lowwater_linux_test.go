//go:build linux && !portable

package netio

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// epollDrivers runs f for the epoll driver, with and without TLS.
func epollDrivers(t *testing.T, f func(t *testing.T, o Options)) {
	for _, name := range []string{"epoll", "epoll+tls"} {
		t.Run(name, func(t *testing.T) { f(t, Options{Driver: DriverEpoll, Loops: 1}) })
	}
}

// onLoop returns the result of f, which runs on c's loop.
func onLoop[T any](c *Conn, f func() T) T {
	got := make(chan T, 1)
	c.Post(func(*Loop) { got <- f() })
	return <-got
}

// sendUntilMarked sends bytes of a large request, one by one, until conn has a low-water mark. It
// returns the rest of them.
func sendUntilMarked(t *testing.T, c *client, conn *Conn, b []byte) []byte {
	testkit.Eventually(t, "a low-water mark", func() bool {
		c.send("%s", b[:1])
		b = b[1:]
		return onLoop(conn, func() bool { return conn.large != nil && conn.large.lowWater > 0 })
	})
	return b
}

// TestLowWaterDelaysNoRequest runs without Cron, so a mark that is too high would stay for ever.
func TestLowWaterDelaysNoRequest(t *testing.T) {
	epollDrivers(t, func(t *testing.T, o Options) {
		o.CronEvery = time.Hour
		_, h, addr := start(t, o)
		c := dial(t, addr)
		conn := h.only()
		for _, size := range []int{3 << 20, 2 * lowWaterFrom, 1e6} {
			b := bytes.Repeat([]byte("0123456789a"), size)[:size]
			c.send("bulk %d\n", size)
			c.send("%s", sendUntilMarked(t, c, conn, b))
			c.expect(fmt.Sprintf("%08x", crc32.ChecksumIEEE(b)))
			c.send("echo small\n")
			c.expect("+small")
		}
		c.send("bulk 1000000\n")
		sendUntilMarked(t, c, conn, make([]byte, 1e6))
		c.Close()
		testkit.Eventually(t, "Closed", func() bool { return h.ended.Load() == 1 })
	})
}

func TestLowWaterHidesNoSlowSender(t *testing.T) {
	epollDrivers(t, func(t *testing.T, o Options) {
		o.CronEvery = 5 * time.Millisecond
		_, h, addr := start(t, o)
		c := dial(t, addr)
		conn := h.only()
		c.send("bulk 1000000\n")
		for sent := 1; sent <= 5; sent++ {
			c.send("x")
			testkit.Eventually(t, "each byte", func() bool { return carried(conn) == sent })
		}
	})
}

// After a full read the loop tries another one, which here finds nothing.
func TestRequestThatEndsWithAFullRead(t *testing.T) {
	_, h, addr := start(t, Options{CronEvery: 5 * time.Millisecond})
	c := dial(t, addr)
	conn := h.only()
	for i := range 8 {
		b := make([]byte, 2_200_000+100_000*i)
		head := len(b) - readMost
		c.send("bulk %d\n%s", len(b), b[:head])
		testkit.Eventually(t, "all but one read", func() bool { return carried(conn) == head })
		conn.Loop().postCall(func(*Loop) { time.Sleep(10 * time.Millisecond) }) // lets the rest arrive in one piece
		c.send("%s", b[head:])
		c.expect(fmt.Sprintf("%08x", crc32.ChecksumIEEE(b)))
	}
}
