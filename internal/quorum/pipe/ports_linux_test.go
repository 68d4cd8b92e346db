//go:build !portable

package pipe

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// socketsTowards returns the state of each socket that leads to the quorum port of m, by its local address.
func socketsTowards(m *member) map[string]string {
	const localColumn, remoteColumn, stateColumn = 1, 2, 3
	table, err := os.ReadFile("/proc/net/tcp")
	testkit.NoError(m.g.t, err)
	states := map[string]string{}
	for line := range strings.Lines(string(table)) {
		row := strings.Fields(line)
		if strings.HasSuffix(row[remoteColumn], fmt.Sprintf(":%04X", m.self.Addr.LinkPort)) {
			states[row[localColumn]] = row[stateColumn]
		}
	}
	return states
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
		g := newPatientGroup(t)
		leader := g.start(1).lead()
		m := g.start(2).follow(leader.self)
		earlier := socketsTowards(leader) // the last owner of the port may have left some
		for _, end := range endings {
			c := dial(m)
			c.send("hello\n")
			c.expect("1 hello\n")
			end(c)
		}
		m.awaitCount(0, 0)
		leader.opts.Net.Close()
		testkit.Eventually(t, "the end of all sockets towards the leader", func() bool {
			const timeWait = "06"
			left := socketsTowards(leader)
			maps.DeleteFunc(left, func(addr, _ string) bool { return earlier[addr] != "" })
			for addr, state := range left {
				if state == timeWait {
					t.Fatalf("the socket at %s holds its port in TIME_WAIT", addr)
				}
			}
			return len(left) == 0
		})
	})
}
