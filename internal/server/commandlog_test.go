package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// TestSlowLogOfQuickCommands checks that a normally fast command reaches the slow log when it handles many elements,
// although most fast commands are not timed individually.
func TestSlowLogOfQuickCommands(t *testing.T) {
	testkit.Slow(t)
	clk := &steppingClock{Manual: clock.NewManual(1_700_000_000_000_000)}
	c := client(t, startOn(t, vfs.NewMem(), clk, "slowlog-log-slower-than", "1000"))
	clk.step.Store(int64(2 * time.Millisecond)) // every timed command appears slow
	members := make([]string, 100_000)
	for i := range members {
		members[i] = fmt.Sprint("member:", i)
	}
	for _, line := range []string{"SADD s", "LPUSH l"} {
		c.MustDo(append(strings.Fields(line), members...)...)
	}
	c.MustDo("SPOP", "s", "90000")
	c.MustDo("LPOP", "l", "90000")
	var names []string
	for _, entry := range c.MustDo("SLOWLOG", "GET", "-1").Elems {
		names = append(names, entry.Elems[3].Elems[0].Text)
	}
	if got := strings.Join(names, " "); got != "LPOP SPOP LPUSH SADD" {
		t.Errorf("the slow log has %s, want LPOP SPOP LPUSH SADD", got)
	}
}
