package exec

import (
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// TestWaitingTakesMemory checks that a client's memory includes its queued MULTI commands, however short, and a command
// that is blocked on a key.
func TestWaitingTakesMemory(t *testing.T) {
	const commands, size = 10_000, 400_000
	r := newRig(t, 1, clock.Real)
	c := r.dial()
	c.Do("MULTI")
	for range commands {
		c.Send("EXISTS", "k")
	}
	for range commands {
		if _, err := c.Receive(); err != nil {
			t.Fatal(err)
		}
	}
	r.waiter("BLPOP", strings.Repeat("k", size), "0")
	var sessions []*session.Session
	r.within(func(*keyspace.Txn) { r.Sessions.Each(func(s *session.Session) { sessions = append(sessions, s) }) })
	for _, s := range sessions {
		measured := make(chan int)
		s.Conn.Post(func(w *worker) {
			least := commands * 80
			if s.Blocked() {
				least = 2 * size // for the command and for the waiter
			}
			measured <- w.turn.view().Usage(s).Memory - least
		})
		if beyond := <-measured; beyond < 0 {
			t.Errorf("Usage.Memory is %d bytes below the expected minimum", -beyond)
		}
	}
}
