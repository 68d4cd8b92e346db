package fleets

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/testkit"
)

func TestWaitSurvivesFailover(t *testing.T) {
	t.Parallel()
	for _, kinds := range [][2]kind{{sigrun, sigrun}, {sigrun, valkey}, {valkey, sigrun}} {
		for range count(1, 50) {
			t.Run(fmt.Sprint(kinds[0], " ", kinds[1]), func(t *testing.T) { testkit.NoError(t, killAfterWait(t, kinds[0], kinds[1])) })
		}
	}
}

// killAfterWait has clients confirm their writes with WAIT 1 while two replicas are cut off,
// one after the other. It then kills the primary and promotes the replica that is further
// ahead. It returns an error if that one lacks a confirmed write.
func killAfterWait(t *testing.T, primaryKind, replicaKind kind) error {
	primary := start(t, primaryKind, "repl-diskless-sync no")
	replicas := []*member{start(t, replicaKind), start(t, replicaKind)}
	proxies := []*Proxy{primary.proxy, NewProxy(t, primary.Port)}
	for i, r := range replicas {
		r.Follow(proxies[i].Port)
		r.Await("master_link_status", "up")
	}
	primary.Do("SET", "k", "v")
	Converge(primary.Node, replicas[0].Node, replicas[1].Node)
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
	primary.process.Kill9()
	running.Wait()
	for i, r := range replicas {
		proxies[i].Cut()
		r.Await("master_link_status", "down")
	}
	slices.SortFunc(replicas, func(a, b *member) int { return b.Number("master_repl_offset") - a.Number("master_repl_offset") })
	heir, other := replicas[0], replicas[1]
	heir.Do("REPLICAOF", "NO", "ONE")
	other.Follow(heir.Port)
	Converge(heir.Node, other.Node)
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
	testkit.Eventually(t, "more writes", func() bool { return counter.Load() >= goal })
}

// syncBytes is more than an interruptedSync takes, from the handshake to the end of the snapshot.
const syncBytes = 700

func TestKillAtAnyByteOfSync(t *testing.T) {
	t.Parallel()
	for _, k := range []kind{sigrun, sigrunAOF} {
		for _, setting := range []string{"repl-diskless-sync yes", "repl-diskless-sync no", "dual-channel-replication-enabled yes"} {
			t.Run(fmt.Sprint(k, " ", setting), func(t *testing.T) {
				s, stride := newInterruptedSync(t, k, setting), count(80, 1)
				for at := syncBytes; at >= 0; at -= 1 + int(s.load.random.Uint64n(uint64(2*stride-1))) {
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
	load             *Load
}

func newInterruptedSync(t *testing.T, k kind, settings ...string) interruptedSync {
	s := interruptedSync{start(t, sigrun, settings...), start(t, k, settings...), NewLoad(t)}
	s.primary.Do("DEBUG", "POPULATE", "8")
	return s
}

// killAt kills the replica once so many bytes of a full sync have been sent to it. Its files
// must then hold either the old data or the new, and it must become equal to the primary.
func (s interruptedSync) killAt(at int) error {
	primary, replica, proxy := s.primary, s.replica, s.primary.proxy
	replica.Do("REPLICAOF", "NO", "ONE")
	replica.Do("INCR", "only on the replica")
	primary.Do("INCR", "round")
	replica.persist()
	states := []string{replica.Digest(), primary.Digest()}

	primary.AwaitReplicas(0)
	proxy.HoldAfter(at)
	before := replica.Number("total_net_repl_input_bytes")
	replica.Follow(proxy.Port)
	replica.await("the sync to stall or end", func() bool {
		stalled := at < syncBytes && proxy.Holding() && replica.Number("total_net_repl_input_bytes") >= before+at
		return stalled || replica.Info("master_link_status") == "up"
	})
	if at%2 == 1 && replica.kind == sigrun { // as a save point may do at any time
		replica.Try("SAVE")
	}
	replica.process.Kill9()

	proxy.Hold()
	replica.restart(primary)
	if !slices.Contains(states, replica.Digest()) {
		return fmt.Errorf("the files hold neither the old data nor the new: %q", replica.Do("KEYS", "*").Texts())
	}
	proxy.Release()
	return Compare(primary.Node, replica.Node)
}
