package server

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/resp"
	"sigrun/internal/testkit"
)

// wait makes a command block until ready fires, before its handler runs.
type wait struct {
	rig   *slowRig
	ready event.Signal
	ended atomic.Int32
}

func (r *slowRig) waitBefore(name string, allPartitions bool) *wait {
	w := &wait{rig: r}
	r.wrap(name, func(c *command.Ctx, run command.Handler) error {
		if c.Resumed != nil {
			return run(c)
		}
		how := &command.Wait{
			Reason: command.ForResult, Until: w.ready.Next(), Ended: func() { w.ended.Add(1) },
			Timeout: command.Timeout{Reply: func(out *resp.Writer) { out.SimpleString("unblocked") }},
		}
		if allPartitions {
			how.Reason, how.Then, how.AllPartitions = command.ForRemote, run, true
		}
		return how
	})
	return w
}

// start sends command lines, and returns their client with its id once it is blocked.
func (w *wait) start(lines ...string) (c *testkit.Client, id string) {
	c = w.rig.dial()
	id = c.MustDo("CLIENT", "ID").Text
	send(w.rig.t, c, lines...)
	w.rig.await("blocked_clients", 1)
	return c, id
}

func (w *wait) end() { w.ready.Fire() }

func (w *wait) awaitEnded(n int32) {
	w.rig.t.Helper()
	testkit.Eventually(w.rig.t, "the call of Ended", func() bool { return w.ended.Load() == n })
}

// A search waits for a backfill or for the other nodes of a cluster, and may take long after that.
func TestReadThatHasWaitedLeavesItsLoop(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		reads := r.endlessReads()
		w := r.waitBefore("lolwut", false)
		c, _ := w.start("ECHO before", "LOLWUT", "ECHO after")
		w.end()
		r.await("sigrun_slow_commands", 1)
		r.lookAround()
		r.look.MustDo("FLUSHALL")
		reads.stop.Store(true)
		receive(t, c, "before", "OK", "after")
		w.awaitEnded(1)
		wantText(t, testkit.Reply{Text: r.look.Info("cmdstat_lolwut")}, "calls=1,")
	})
}

func TestReadThatWaitsMayNeverRun(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		w := r.waitBefore("lolwut", false)
		c, id := w.start("LOLWUT", "ECHO after")
		r.look.MustDo("CLIENT", "UNBLOCK", id)
		receive(t, c, "unblocked", "after")
		w.awaitEnded(1)

		c, id = w.start("CLIENT REPLY SKIP", "LOLWUT", "ECHO after")
		r.look.MustDo("CLIENT", "UNBLOCK", id)
		receive(t, c, "after")
		w.awaitEnded(2)

		c, _ = w.start("LOLWUT")
		c.Close()
		w.awaitEnded(3)

		c, _ = w.start("LOLWUT", "ECHO after")
		r.look.MustDo("ACL", "SETUSER", "default", "-lolwut")
		w.end()
		receive(t, c, "NOPERM User default has no permissions to run the 'lolwut' command", "after")
		w.awaitEnded(4)
	})
}

// A new kind of wait should need only a reason and a signal. This test adds one that makes GET wait for a simulated
// disk.
func TestNewReasonToWait(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		forDisk := &command.Reason{Name: "Disk", Parked: true}
		var delivered event.Signal
		var inMemory atomic.Bool
		r.wrap("get", func(c *command.Ctx, run command.Handler) error {
			next := delivered.Next()
			if !inMemory.Load() {
				return &command.Wait{Reason: forDisk, Until: next}
			}
			return run(c)
		})
		reader := r.park("GET k", "ECHO after")
		r.look.MustDo("SET", "k", "v") // the waiting request holds no locks
		inMemory.Store(true)
		delivered.Fire()
		receive(t, reader, "v", "after")
		wantText(t, testkit.Reply{Text: r.look.Info("cmdstat_get")}, "calls=1,")
	})
}

// CLUSTER SETSLOT waits for replicas, and then needs all partitions again.
func TestWriteThatHasWaitedDoesNotHoldItsLoop(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		w := r.waitBefore("swapdb", true)
		c, _ := w.start("SWAPDB 1 2")
		p := r.trap("smembers")
		r.start(p, "SMEMBERS set")
		r.await("sigrun_slow_commands", 1)
		w.end()
		r.lookAround()
		r.await("blocked_clients", 1)
		p.letGo()
		receive(t, c, "OK")
	})
}

func TestKilledClientDoesNotBeginToWait(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		p := r.trap("blpop")
		for i := range 20 { // the push has to come before the connection's end
			r.start(p, longPop("list"))
			r.await("sigrun_slow_commands", 1)
			r.look.MustDo("CLIENT", "KILL", "TYPE", "normal")
			pusher := r.park("RPUSH list x")
			p.letGo()
			receive(t, pusher, "1")
			if got := r.look.MustDo("LPOP", "list").Text; got != "x" {
				t.Fatalf("round %d: the killed client has taken the element", i)
			}
			pusher.Close()
			r.await("connected_clients", 1)
		}
	})
}

func TestSampleForAHeldDestinationIsParked(t *testing.T) {
	testkit.NeedModule(t, "timeseries")
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		source := r.keyApart("source", "sums")
		for _, line := range []string{
			"TS.CREATE sums", "TS.CREATE " + source, "TS.CREATERULE " + source + " sums AGGREGATION sum 10",
			"TS.ADD " + source + " 1 5",
		} {
			r.look.MustDo(strings.Fields(line)...)
		}
		p := r.trap("ts.range")
		r.start(p, "TS.RANGE sums - +")
		r.await("sigrun_slow_commands", 1)
		writer := r.park("TS.ADD "+source+" 11 7", "TS.GET sums")
		r.lookAround()
		r.look.MustDo("TS.ADD", source, "2", "1") // the parked request holds no locks
		p.letGo()
		receive(t, writer, "11", "0 6")
		wantText(t, testkit.Reply{Text: r.look.Info("cmdstat_ts.add")}, "calls=3,")
	})
}

func TestAggregationsWaitForEachOthersMemory(t *testing.T) {
	testkit.Slow(t)
	const documents, clients = 10_000, 16
	const query = "FT.AGGREGATE ix * TIMEOUT 0 LOAD 1 @t SORTBY 2 @t ASC MAX 100000 GROUPBY 0 REDUCE COUNT 0 AS n"
	r := startSlow(t, netio.DriverAuto, 1, "maxmemory", "30mb")
	r.look.MustDo("FT.CREATE", "ix", "SCHEMA", "n", "NUMERIC")
	var writes [][]string
	for i := range documents {
		writes = append(writes, []string{"HSET", fmt.Sprint("h:", i), "t", fmt.Sprintf("%0300d", i), "n", "1"})
	}
	r.look.Pipeline(writes...)
	var all []*testkit.Client
	for i := range clients {
		all = append(all, r.dial())
		send(t, all[i], query)
	}
	for _, c := range all {
		receive(t, c, fmt.Sprint("1 n ", documents))
	}
}
