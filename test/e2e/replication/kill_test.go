package replication

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

func TestWaitSurvivesFailover(t *testing.T) {
	t.Parallel()
	for _, kinds := range [][2]harness.Kind{{sigrun, sigrun}, {sigrun, valkey}, {valkey, sigrun}} {
		for range harness.Repeats(1, 1, 50) {
			t.Run(describe(kinds[:]...), func(t *testing.T) {
				harness.Need(t, kinds[:]...)
				testkit.NoError(t, killAfterWait(t, kinds[0], kinds[1]))
			})
		}
	}
}

// killAfterWait has clients confirm their writes with WAIT 1 while two replicas are cut off,
// one after the other. It then kills the primary and promotes the replica that is further
// ahead. It returns an error if that one lacks a confirmed write.
func killAfterWait(t *testing.T, primaryKind, replicaKind harness.Kind) error {
	primary := startMember(t, primaryKind, "repl-diskless-sync no")
	replicas := []*member{startMember(t, replicaKind), startMember(t, replicaKind)}
	proxies := []*harness.Proxy{primary.proxy, harness.NewProxy(t, primary.Addr)}
	for i, r := range replicas {
		r.ReplicaOf(proxies[i].Port)
		r.AwaitLink()
	}
	primary.Do("SET", "k", "v")
	workload.Converge(primary.Node, replicas[0].Node, replicas[1].Node)
	var clients [4]waiter
	var running sync.WaitGroup
	for i := range clients {
		c := primary.Dial()
		running.Go(func() { clients[i].run(c, strconv.Itoa(i)) })
	}
	for _, p := range proxies {
		awaitGrowth(t, &clients[0].confirmed, 20)
		p.Hold()
	}
	awaitGrowth(t, &clients[0].written, 3)
	primary.Kill()
	running.Wait()
	for i, r := range replicas {
		proxies[i].Cut()
		r.AwaitField("master_link_status", "down")
	}
	heir, other := replicas[0], replicas[1]
	if other.Number("master_repl_offset") > heir.Number("master_repl_offset") {
		heir, other = other, heir
	}
	heir.Do("REPLICAOF", "NO", "ONE")
	other.ReplicaOf(heir.Port)
	workload.Converge(heir.Node, other.Node)
	heir.ExpectNumber("sync_full", 0)
	for i := range clients {
		if have, want := heir.Do("GET", strconv.Itoa(i)).Int(), clients[i].confirmed.Load(); have < want {
			return fmt.Errorf("WAIT confirmed %d writes of client %d, but only %d survived", want, i, have)
		}
	}
	return nil
}

// waiter increments a key until the server dies.
type waiter struct{ written, confirmed atomic.Int64 }

func (w *waiter) run(c *testkit.Client, key string) {
	for {
		value, err := c.TryDo("INCR", key)
		if err != nil {
			return
		}
		w.written.Store(value.Int())
		if copies, err := c.TryDo("WAIT", "1", "10"); err == nil && copies.Int() >= 1 {
			w.confirmed.Store(value.Int())
		}
	}
}

func awaitGrowth(t *testing.T, counter *atomic.Int64, by int64) {
	t.Helper()
	goal := counter.Load() + by
	harness.Await(t, "more writes", func() bool { return counter.Load() >= goal })
}

// syncBytes is more than an interruptedSync takes, from the handshake to the end of the snapshot.
const syncBytes = 700

func TestKillAtAnyByteOfSync(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, k := range []harness.Kind{sigrun, sigrunAOF} {
		for name, m := range methods {
			t.Run(describe(k)+" "+name, func(t *testing.T) {
				if name != "diskless" {
					testkit.Long(t, "each kill costs a start")
				}
				s := newInterruptedSync(t, k, m.setting)
				meanStride := uint64(harness.Repeats(200, 80, 1))
				for at := syncBytes; at >= 0; at -= 1 + int(s.load.Random.Uint64n(2*meanStride-1)) {
					if err := s.killAt(at); err != nil {
						t.Fatalf("killed after %d bytes: %v", at, err)
					}
				}
			})
		}
	}
}

// interruptedSync is a replica that is killed again and again while it copies a primary.
type interruptedSync struct {
	primary, replica *member
	load             *workload.Load
}

func newInterruptedSync(t *testing.T, k harness.Kind, settings ...string) interruptedSync {
	s := interruptedSync{startMember(t, sigrun, settings...), startMember(t, k, settings...), workload.New(t)}
	s.primary.Do("DEBUG", "POPULATE", "8")
	return s
}

// killAt kills the replica once so many bytes of a full sync have been sent to it. Its files
// must then hold either the old data or the new, and it must become equal to the primary.
func (s interruptedSync) killAt(at int) error {
	primary, replica := s.primary, s.replica
	proxy := primary.proxy
	replica.Do("REPLICAOF", "NO", "ONE")
	replica.Do("INCR", "only on the replica")
	primary.Do("INCR", "round")
	replica.persist()
	states := []string{replica.Digest(), primary.Digest()}

	primary.AwaitReplicas(0)
	proxy.HoldAfter(at)
	before := replica.Number("total_net_repl_input_bytes")
	replica.ReplicaOf(proxy.Port)
	replica.Await("the sync to stall or end", func() bool {
		stalled := at < syncBytes && proxy.Holding() && replica.Number("total_net_repl_input_bytes") >= before+at
		return stalled || replica.Field("master_link_status") == "up"
	})
	if at%2 == 1 && !hasAOF(replica.Kind) { // as a save point may do at any time
		replica.Try("SAVE")
	}
	replica.Kill()

	proxy.Hold()
	replica.restartBehind(primary)
	if !slices.Contains(states, replica.Digest()) {
		return fmt.Errorf("the files hold neither the old data nor the new: %q", replica.Do("KEYS", "*").Texts())
	}
	proxy.Release()
	return workload.Compare(primary.Node, replica.Node)
}
