package server

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/admin/servercmd"
	"sigrun/internal/base/clock"
	"sigrun/internal/storage/aof"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// Commands that need all partitions, mainly scripts, wait for them outside of any transaction. These tests check that
// such commands obey changes of the server's state that happen during the wait.

// counters are clients that each increment their own key with a script, until the server stops answering.
type counters struct {
	busy  sync.WaitGroup
	stop  atomic.Bool
	known [3]atomic.Int64 // the last value acknowledged to each client
}

func startCounters(t *testing.T, s *Server) *counters {
	count := &counters{}
	for i := range count.known {
		c := client(t, s)
		count.busy.Go(func() {
			for !count.stop.Load() {
				r, err := c.TryDo("EVAL", "return redis.call('incr', KEYS[1])", "1", fmt.Sprint("n", i))
				if err != nil {
					return // the server has stopped
				}
				count.known[i].Store(r.Int())
			}
		})
	}
	return count
}

// await waits until all clients are incrementing their keys.
func (count *counters) await(t *testing.T) {
	testkit.Eventually(t, "scripts", func() bool {
		return count.known[0].Load() > 0 && count.known[1].Load() > 0 && count.known[2].Load() > 0
	})
}

// check fails the test if c reads a counter below its last acknowledged value.
func (count *counters) check(t *testing.T, c *testkit.Client) {
	t.Helper()
	count.stop.Store(true)
	count.busy.Wait()
	for i := range count.known {
		if got, want := c.MustDo("GET", fmt.Sprint("n", i)).Int(), count.known[i].Load(); got < want || want == 0 {
			t.Errorf("n%d is %d after a client was told %d", i, got, want)
		}
	}
}

// TestScriptsWhileAOFStarts checks that the AOF includes a script that was waiting when appendonly was turned on.
func TestScriptsWhileAOFStarts(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real, "appendonly", "yes")
	c := client(t, s)
	for range 15 {
		c.MustDo("CONFIG", "SET", "appendonly", "no")
		count := startCounters(t, s)
		count.await(t)
		c.MustDo("CONFIG", "SET", "appendonly", "yes")
		testkit.Eventually(t, "the AOF", func() bool { return s.persist.AOF.State() == aof.On && idle(s)() })
		count.stop.Store(true)
		count.busy.Wait()
		c.MustDo("DEBUG", "LOADAOF")
		count.check(t, c)
	}
}

// TestScriptsWhileStopping checks that a script that waits during the final save is acknowledged only if the snapshot
// includes its writes.
func TestScriptsWhileStopping(t *testing.T) {
	testkit.Slow(t)
	for range 10 {
		fsys := vfs.NewMem()
		s := startOn(t, fsys, clock.Real, "save", "3600 1000000")
		fillKeys(client(t, s), 5_000)
		count := startCounters(t, s)
		count.await(t)
		testkit.NoError(t, s.BeginShutdown(servercmd.ShutdownOptions{})())
		s.Wait()
		count.check(t, client(t, startOn(t, fsys, clock.Real)))
	}
}

// TestScriptsWhilePausing: once CLIENT PAUSE is answered no script writes.
func TestScriptsWhilePausing(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real)
	count := startCounters(t, s)
	count.await(t)
	c := client(t, s)
	for range 200 {
		c.MustDo("CLIENT", "PAUSE", "100000", "WRITE")
		before := c.MustDo("MGET", "n0", "n1", "n2").String()
		for range 5 {
			if after := c.MustDo("MGET", "n0", "n1", "n2").String(); after != before {
				t.Fatalf("counters during the pause = %s, want %s", after, before)
			}
		}
		c.MustDo("CLIENT", "UNPAUSE")
	}
	count.check(t, c)
}
