//go:build linux && !portable

package netio

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/testkit"
)

// Each request arrives in three pieces, and its last piece together with the first of the next request. So leftover
// input meets new input that is shorter or longer, and that does or does not complete it.
func TestLeftoverInputJoinsNewInput(t *testing.T) {
	_, h, addr := start(t, Options{Driver: DriverEpoll, Loops: 1})
	c := dial(t, addr)
	conn := h.only()
	var tail []byte
	var reply string
	for _, size := range []int{20, mediumMin, 5_000, carryDirect, 100_000, mediumMax} {
		for _, cuts := range [][2]int{{1, 2}, {1, size / 3}, {size / 3, size / 2}, {size / 2, size - 1}} {
			b := make([]byte, size)
			rng.Read(b)
			c.send("%sbulk %d\n%s", tail, size, b[:cuts[0]])
			if tail != nil {
				c.expect(reply)
			}
			testkit.Eventually(t, "the first piece", func() bool { return carried(conn) == cuts[0] })
			c.send("%s", b[cuts[0]:cuts[1]])
			testkit.Eventually(t, "the second piece", func() bool { return carried(conn) == cuts[1] })
			tail, reply = b[cuts[1]:], fmt.Sprintf("%08x", crc32.ChecksumIEEE(b))
		}
	}
	c.send("%s", tail)
	c.expect(reply)
}

// A second copy of a long pipeline can be more than a container has left.
func TestPartlyConsumedInputGrowsWithoutACopy(t *testing.T) {
	const size = 4 << 20
	bigbuf.Purge()
	input := []byte(testkit.Noise(1, size))
	l, c := &Loop{}, &Conn{}
	c.received(copy(l.reserve(c, size), input))
	c.offer()
	c.Discard(10)
	l.keep(c)

	l.reserve(c, readRoom)
	if !bytes.Equal(c.carry[c.carryAt:], input[10:]) {
		t.Error("the unread input has changed")
	}
	next := bigbuf.Alloc(size)
	if isFresh := bytes.Count(next[:size], []byte{0}) == size; !isFresh {
		t.Error("the old buffer is still in memory")
	}
	bigbuf.Free(next)
	l.dropCarry(c)
}

func TestReadSizeFollowsTheUnfinishedRequest(t *testing.T) {
	var c Conn
	steps := []struct{ want, readSize int }{
		{mediumMin, mediumMax}, {0, mediumMax}, {mediumMin - 1, readRoom}, {0, readRoom},
		{mediumMax, mediumMax}, {mediumMax + 1, readRoom},
	}
	for i, step := range steps {
		c.Want(step.want)
		if got := c.readSize(); got != step.readSize {
			t.Errorf("step %d: after Want(%d), readSize = %d, want %d", i, step.want, got, step.readSize)
		}
	}
}

// One read from each of a few hundred connections can be more than a container has left.
func TestHaltedLoopReadsNothing(t *testing.T) {
	for _, name := range []string{"epoll", "epoll+tls"} {
		t.Run(name, func(t *testing.T) {
			var halted atomic.Bool
			s, _, addr := start(t, Options{Driver: DriverEpoll, Loops: 1, CronEvery: time.Hour, Halted: halted.Load})
			c, l := dial(t, addr), s.Loops()[0]
			c.send("echo before\n")
			c.expect("+before")

			halted.Store(true)
			turnsBefore, _, _ := l.Work()
			bytesBefore, _ := l.Traffic()
			c.send("echo after\n")
			// The hang-up arrives with the request, which must still be answered.
			testkit.NoError(t, c.Conn.(interface{ CloseWrite() error }).CloseWrite())
			testkit.Eventually(t, "turns that are caused by the waiting input", func() bool {
				turns, _, _ := l.Work()
				return turns > turnsBefore+10
			})
			if bytesNow, _ := l.Traffic(); bytesNow != bytesBefore {
				t.Errorf("the halted loop has read %d bytes", bytesNow-bytesBefore)
			}

			halted.Store(false)
			c.expect("+after")
			c.expectEOF()
		})
	}
}
