package server

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// The server notices a blocked client that sends a lot and then disconnects. Unless the server
// reads that input, it hides the end of the connection.
func TestGoneWhileWaiting(t *testing.T) {
	s := testkit.StartSigrun(t)
	for _, size := range []int{100, 40 << 10, 300 << 10, 4 << 20} {
		c := s.Dial(t)
		c.MustDo("CLIENT", "SETNAME", "waiting")
		c.Send("BLPOP", "nothing", "0")
		testkit.NoError(t, c.SendRaw([]byte(strings.Repeat("SET k v\r\n", size/9+1))))
		c.Close()
		testkit.Eventually(t, fmt.Sprintf("the end of a client that has sent %d bytes and has gone", size),
			func() bool {
				return !strings.Contains(s.Do("CLIENT", "LIST").Text, "name=waiting") && strings.Contains(s.Do("INFO",
					"clients").Text, "blocked_clients:0\r\n")
			})
	}
	if reply := s.Do("EXISTS", "k"); reply.Int() != 0 {
		t.Error("a command pipelined after the blocked one ran, although its client had left")
	}
}

// Commands pipelined after a blocked command all run, in order, once it is unblocked.
func TestMuchBehindWaiting(t *testing.T) {
	t.Parallel()
	s := testkit.StartSigrun(t)
	c := s.Dial(t)
	c.Send("BLPOP", "list", "0")
	const many = 50_000
	all := []byte{}
	for range many {
		all = testkit.AppendCommand(all, "INCR", "n")
	}
	testkit.NoError(t, c.SendRaw(all))
	testkit.Eventually(t, "a client that waits", func() bool {
		return strings.Contains(s.Do("INFO", "clients").Text, "blocked_clients:1\r\n")
	})
	s.Do("RPUSH", "list", "x")
	if reply, err := c.Receive(); err != nil || len(reply.Elems) != 2 {
		t.Fatalf("the blocked client got %s, %v; want a key and an element", reply, err)
	}
	for i := range many {
		if reply, err := c.Receive(); err != nil || reply.Int() != int64(i+1) {
			t.Fatalf("reply %d = %s, %v; want %d", i, reply, err, i+1)
		}
	}
}
