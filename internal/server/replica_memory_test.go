package server

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

// startFollowing makes a server a replica, and waits until it applies the stream.
func startFollowing(t *testing.T, replica, primary *testkit.Client, addr string) {
	host, port, err := net.SplitHostPort(addr)
	testkit.NoError(t, err)
	primary.MustDo("CONFIG", "SET", "repl-diskless-sync-delay", "0", "repl-ping-replica-period", "3600")
	replica.MustDo("REPLICAOF", host, port)
	primary.MustDo("WAIT", "1", "0")
	primary.MustDo("SET", "first", "write")
	primary.MustDo("WAIT", "1", "0")
}

// TestLargeValuesReachAChain changes values while the feeds of all three servers share them.
func TestLargeValuesReachAChain(t *testing.T) {
	testkit.Slow(t)
	withLargeValues(t, func(t *testing.T, r *busyRig) {
		middle, last := startBusy(t, netio.DriverAuto, 1, "repl-backlog-size", "16384"), startBusy(t, netio.DriverAuto,
			1)
		defer middle.Close()
		defer last.Close()
		c, end := r.dial(), last.dial()
		startFollowing(t, middle.dial(), c, r.addr)
		middle.dial().MustDo("CONFIG", "SET", "repl-diskless-sync-delay", "0")
		startFollowing(t, end, c, middle.addr)
		testkit.Eventually(t, "the chain", func() bool { return end.Do("GET", "first").Text == "write" })
		for i, size := range []int{100 << 10, 256<<10 - 30, 256 << 10, 700 << 10, 2 << 20} {
			k, v := strconv.Itoa(i), patterned(i, size)
			c.Pipeline([]string{"SET", k, v, "EX", "1000"}, []string{"SETRANGE", k, "5", "x"}, []string{"APPEND", k, v},
				[]string{"MSET", "a" + k, v, "b" + k, v}, []string{"MULTI"}, []string{"RPUSH", "list", v},
				[]string{"INCR", "n"}, []string{"EXEC"})
		}
		c.MustDo("SET", "shared", patterned(9, 1<<20))
		testkit.Eventually(t, "the last write", func() bool { return end.MustDo("EXISTS", "shared").Int() == 1 })
		if got, want := end.MustDo("DEBUG", "DIGEST").Text, c.MustDo("DEBUG", "DIGEST").Text; got != want {
			t.Errorf("the digest is %s, want %s", got, want)
		}
		if middle.ks.Space().Pins() == 0 {
			t.Error("the replica's backlog has a copy of the value")
		}
		c.MustDo("SET", "filler", patterned(0, 32<<10)) // moves the backlog past the value
		testkit.Eventually(t, "the release of the replica's pins", func() bool { return middle.ks.Space().Pins() == 0 })
	}, "repl-backlog-size", "16384")
}

// TestLaggingReplicaEvictsNothing has the feed keep several times maxmemory.
func TestLaggingReplicaEvictsNothing(t *testing.T) {
	const backlog, lag, room = 1 << 20, 12 << 20, 1 << 20
	for _, driver := range []netio.Driver{netio.DriverAuto, netio.DriverNet} {
		r := startBusy(t, driver, 1, "maxmemory-policy", "allkeys-lru", "repl-backlog-size", fmt.Sprint(backlog),
			"repl-spill-limit", "0")
		c, replica := r.dial(), startBusy(t, netio.DriverAuto, 1).dial()
		startFollowing(t, replica, c, r.addr)
		replica.MustDo("CLIENT", "PAUSE", "3600000", "WRITE")
		write := func() {
			c.MustDo("SET", "pinned", patterned(1, 300<<10))
			c.MustDo("SET", "copied", patterned(2, 100<<10))
		}
		write()
		c.MustDo("CONFIG", "SET", "maxmemory", fmt.Sprint(r.host.Meter.Limited()+room))
		stat := func(name string) int64 {
			n, _ := c.MustDo("MEMORY", "STATS").Get(name)
			return n.Int()
		}
		testkit.Eventually(t, "a long lag", func() bool {
			write()
			return stat("clients.slaves") > lag
		})
		if got := stat("replication.backlog"); got != backlog {
			t.Errorf("replication.backlog is %d, want %d", got, backlog)
		}
		replica.MustDo("CLIENT", "UNPAUSE") // the link's queue fills up while the replica catches up
		for range 10 {
			write()
		}
		c.MustDo("WAIT", "1", "0")
		if !strings.Contains(c.MustDo("INFO", "stats").Text, "\nevicted_keys:0\r") {
			t.Errorf("driver %v: keys were evicted", driver)
		}
	}
}
