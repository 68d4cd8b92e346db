package server

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

const cacheBytes = 16 << 20

// startHalfFullCache starts a cache of cacheBytes, in which volatile keys take half of the memory.
func startHalfFullCache(t *testing.T, policy string) *slowRig {
	r := startSlow(t, netio.DriverAuto, 2,
		"maxmemory", strconv.Itoa(cacheBytes), "maxmemory-policy", policy, "value-compression", "no")
	r.dial().MustDo("EVAL", "for i = 1, 2000 do server.call('SETEX', i, 9999, ARGV[1]) end", "0", patterned(0, 4000))
	return r
}

// union returns a ZUNION of n keys, none of which is in the partition of the key "free".
func (r *slowRig) union(n int) string {
	words := []string{"ZUNION", strconv.Itoa(n)}
	for i := range n {
		words = append(words, r.keyApart(fmt.Sprint("set", i, ":"), "free"))
	}
	return strings.Join(words, " ")
}

// exceedLimit writes the key "free", so that memory is about that many bytes above the limit.
//
// Such writes use new clients. One whose last command was slow would be held back if background work happens to wait
// for all partitions.
func (r *slowRig) exceedLimit(bytes int64) {
	r.dial().MustDo("SETRANGE", "free", fmt.Sprint(cacheBytes-r.host.Meter.Limited()+bytes), "x")
}

func (r *slowRig) wantNoEvictions() {
	r.t.Helper()
	if n := r.look.InfoInt("evicted_keys"); n > 0 {
		r.t.Fatalf("%d keys were evicted from the partitions that the slow command has left", n)
	}
}

func TestEvictionWaitsForASlowCommand(t *testing.T) {
	for _, c := range []struct {
		policy string
		keys   int
		format string // the format string for the command lines
	}{
		{"allkeys-lru", 60, "%s"}, {"allkeys-lfu", 60, "MULTI,%s,EXEC"}, {"allkeys-random", 1, "%s"},
		{"volatile-ttl", 1, "MULTI,%s,EXEC"},
	} {
		t.Run(c.policy, func(t *testing.T) {
			r := startHalfFullCache(t, c.policy)
			p := r.trap("zunion")
			r.start(p, strings.Split(fmt.Sprintf(c.format, r.union(c.keys)), ",")...)
			r.await("sigrun_slow_commands", 1)
			r.exceedLimit(cacheBytes / 8)
			r.look.MustDo("STRLEN", "free") // reads go on
			r.wantNoEvictions()
			writer := r.park("SET free v")
			r.wantNoEvictions()

			p.letGo()
			receive(t, writer, "OK")
			testkit.Eventually(t, "an eviction", func() bool { return r.look.InfoInt("evicted_keys") > 0 })
		})
	}
}

func TestWritesGoOnSlightlyAboveTheLimit(t *testing.T) {
	r := startHalfFullCache(t, "allkeys-lru")
	p := r.trap("zunion")
	r.start(p, r.union(60))
	r.await("sigrun_slow_commands", 1)
	r.exceedLimit(cacheBytes / 64)
	r.dial().MustDo("SETRANGE", "free", "0", "x")
	r.wantNoEvictions()
	p.letGo()
	testkit.Eventually(t, "the return to the limit", func() bool { return r.host.Meter.Limited() <= cacheBytes })
}

// A client that repeats a slow ZUNIONSTORE discards a large value each time, and hardly ever leaves its partition free.
func TestGarbageOfSlowCommandsDoesNotPileUp(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 1)
	r.dial().MustDo("EVAL", "for i = 1, 30000 do server.call('ZADD', 'set', i, i) end", "0")
	p := r.trap("zunion")
	const store = "ZUNIONSTORE sum 1 set"
	r.start(p, "MULTI", "ZUNION 1 none", store, store, store, store, "ZUNION 1 none", "EXEC")
	r.await("sigrun_slow_commands", 1)
	p.letGo()
	p.await()
	if n := r.ks.PendingFrees(); n != 1 {
		t.Errorf("%d values wait to be freed, want only the first", n)
	}
}
