//go:build !portable

package pipe

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// socketsTowards counts the sockets in any state that lead to the quorum port of m.
func socketsTowards(m *member) (count int) {
	const remoteColumn = 2
	table, err := os.ReadFile("/proc/net/tcp")
	testkit.NoError(m.g.t, err)
	for line := range strings.Lines(string(table)) {
		if strings.HasSuffix(strings.Fields(line)[remoteColumn], fmt.Sprintf(":%04X", m.self.Addr.LinkPort)) {
			count++
		}
	}
	return count
}

func TestEndedPipesHoldNoPorts(t *testing.T) {
	endings := []func(c *conn){
		func(c *conn) { c.Close() },
		(*conn).reset,
		func(c *conn) {
			c.send("never read\n")
			c.Close()
		},
		func(c *conn) {
			c.send("last\n")
			closeWrite(c.Conn)
			c.expectRest("1 last\n")
		},
	}
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		testkit.Retry(t, 5, func() error { // the leader waits only so long for a stalled follower
			g := newGroup(t, long)
			leader := g.start(1).lead()
			m := g.start(2).follow(leader.self)
			for _, end := range endings {
				c := dial(m)
				c.send("hello\n")
				c.expect("1 hello\n")
				end(c)
			}
			m.awaitCount(0, 0)
			leader.opts.Net.Close()
			if left := socketsTowards(leader); left > 0 {
				return fmt.Errorf("got %d sockets towards the leader, want none", left)
			}
			return nil
		})
	})
}
