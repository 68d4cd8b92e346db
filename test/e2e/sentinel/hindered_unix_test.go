//go:build unix

package sentinel

import "testing"

// pair is a primary, its replica, and a Sentinel that fails over only when it is told to.
type pair struct{ old, next, sentinel *Process }

func startPair(t *testing.T, servers Make, sentinelConfig string) pair {
	old := here.startServer(t, servers, "")
	next := here.startServer(t, servers, "replicaof "+old.words())
	await(t, "the first sync", func() bool { return old.shows("INFO replication", "state=online") })
	sentinel := here.startSentinel(t, Sigrun, "sentinel monitor main "+old.words()+" 1\n"+
		"sentinel down-after-milliseconds main "+patient+"\n"+sentinelConfig)
	await(t, "the replica in the Sentinel", func() bool { return sentinel.flagged("SLAVES main", "slave") == 1 })
	return pair{old, next, sentinel}
}

// pauseWrites returns when the pause holds a hello back.
func (p *Process) pauseWrites() {
	p.expect("CLIENT PAUSE "+patient+" WRITE", "OK")
	await(p.t, "a stuck hello", func() bool { return !p.shows("INFO clients", "\nblocked_clients:0") })
}

func TestPlannedFailoverOfAFrozenPrimary(t *testing.T) {
	t.Parallel()
	p := startPair(t, Sigrun, "")
	p.old.Pause()
	p.sentinel.lead("")
	p.next.expect("SET k v", "OK")
	p.old.Resume()
	await(t, "the demotion", func() bool { return p.old.follows(p.next) })
}

// Charts pause the primary before they ask for a failover. The Sentinel's next hello then gets stuck.
func TestPlannedFailoverOfAPausedPrimary(t *testing.T) {
	for _, servers := range []Make{Sigrun, Valkey} {
		t.Run(string(servers), func(t *testing.T) {
			t.Parallel()
			p := startPair(t, servers, patientHandover)
			p.sentinel.expect("SENTINEL DEBUG publish-period 50", "OK")
			p.old.pauseWrites()
			p.sentinel.lead("")
			p.next.expect("SET k v", "OK")
			await(t, "the write on the old primary", func() bool { return p.old.shows("EXISTS k", ":1") })
		})
	}
}

// The pause of a restart may outlast the demotion.
func TestPlannedFailoverToAPausedReplica(t *testing.T) {
	t.Parallel()
	p := startPair(t, Sigrun, patientHandover)
	p.sentinel.expect("SENTINEL DEBUG publish-period 50 ping-period 60000", "OK")
	p.next.pauseWrites()
	p.sentinel.lead("")
	p.next.expect("SET k v", "OK")
}

// Redis 7.0 then refuses to queue any command in a transaction.
func TestPlannedFailoverAboveMaxmemory(t *testing.T) {
	t.Parallel()
	p := startPair(t, Redis, patientHandover)
	p.old.expect("CONFIG SET maxmemory 1", "OK")
	p.sentinel.lead("")
	p.next.expect("SET k v", "OK")
	await(t, "the demotion", func() bool { return p.old.follows(p.next) })
}
