//go:build !portable

package server

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

func TestAlwaysActiveUsesEveryLoop(t *testing.T) {
	t.Parallel()
	c := testkit.StartSigrun(t, "--io-threads", "3", "--io-threads-always-active", "yes").Dial(t)
	if got := c.Info("sigrun_loops_active"); got != "3" {
		t.Fatalf("%s loops are active at the start, want 3", got)
	}
	for _, step := range []struct{ setting, value, active string }{
		{"io-threads", "2", "2"},
		{"io-threads-always-active", "no", "1"},
		{"io-threads", "3", "1"},
		{"io-threads-always-active", "yes", "3"},
	} {
		c.MustDo("CONFIG", "SET", step.setting, step.value)
		testkit.Eventually(t, step.active+" active loops after "+step.setting+" "+step.value, func() bool {
			return activeLoops(c) == step.active
		})
	}
}

// activeLoops queries the number of active loops, with a pause that keeps the server mostly idle. With the race
// detector, constant polling is so much load that the server rightly keeps a second loop.
func activeLoops(c *testkit.Client) string {
	const idlePerBusy = 4
	began := time.Now()
	active := c.ReadInfo("sigrun")["sigrun_loops_active"]
	time.Sleep(idlePerBusy * time.Since(began))
	return active
}

// Backup scripts skip a save if rdb_changes_since_last_save is 0.
func TestUnsavedChangesCountAllLoops(t *testing.T) {
	s := testkit.StartSigrun(t, "--io-threads", "2")
	writer, observer := s.Dial(t), s.Dial(t)
	for writes := 1; writes <= 20; writes++ {
		writer.MustDo("INCR", "n")
		if got := observer.Info("rdb_changes_since_last_save"); got != strconv.Itoa(writes) {
			t.Fatalf("rdb_changes_since_last_save = %s, want %d", got, writes)
		}
	}
}

// A server that always has some slow command must still be able to spread its load.
func TestClientsMoveDuringASlowCommand(t *testing.T) {
	for _, name := range []string{"smembers", "keys"} {
		t.Run(name, func(t *testing.T) {
			r := startSlow(t, netio.DriverAuto, 2)
			// This channel works even while a command holds all partitions.
			const channel = "__sentinel__:hello"
			var subscribers, blocked []*testkit.Client
			for range 8 {
				subscribers, blocked = append(subscribers, r.dial()), append(blocked, r.dial())
				subscribers[len(subscribers)-1].MustDo("SUBSCRIBE", channel)
				send(t, blocked[len(blocked)-1], "BLPOP list 0")
			}
			r.await("blocked_clients", len(blocked))
			p := r.trap(name)
			slow := r.start(p, name+" set", "ECHO after")
			parked := r.park("SCARD set", "ECHO after")

			// The slow and the parked client stay. A transfer rounds down, so an idle and a busy one stay too.
			const staying = 4
			for step := range 4 {
				from, to := step%2, 1-step%2
				testkit.Eventually(t, "the moves", func() bool {
					r.net.Transfer(from, to)
					return r.net.Loops()[from].NumConns() <= staying
				})
				r.look.MustDo("PUBLISH", channel, strconv.Itoa(step))
				for _, c := range subscribers {
					receive(t, c, fmt.Sprint("message ", channel, " ", step))
				}
			}

			p.letGo()
			receive(t, slow, "", "after")
			receive(t, parked, "0", "after")
			for range blocked {
				r.look.MustDo("RPUSH", "list", "job")
			}
			for _, c := range blocked {
				receive(t, c, "list job")
			}
		})
	}
}
