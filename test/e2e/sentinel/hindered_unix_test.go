//go:build unix

package sentinel

import (
	"testing"

	"sigrun/internal/net/client"
	"sigrun/test/harness"
)

// pair is a primary, its replica, and a Sentinel that fails over only when it is told to.
type pair struct {
	old, next *harness.Node
	sentinel  harness.Sentinel
}

func startPair(t *testing.T, servers harness.Kind, sentinelConfig string) pair {
	old := harness.StartMonitored(t, servers, "")
	next := harness.StartMonitored(t, servers, "replicaof "+old.HostPort())
	old.AwaitReplicas(1)
	monitor := "sentinel monitor main " + old.HostPort() + " 1"
	sentinel := harness.StartSentinel(t, sigrun, monitor+"\n"+harness.NeverDown+"\n"+sentinelConfig)
	// A primary that is frozen before the Sentinel has subscribed would never count as healthy.
	harness.Await(t, "both servers in the Sentinel", func() bool {
		return sentinel.CountHealthy("master") == 1 && sentinel.CountHealthy("slave") == 1
	})
	return pair{old, next, sentinel}
}

// pauseWrites returns when a hello has met the pause. Other servers than Sigrun hold that hello back.
func pauseWrites(n *harness.Node) {
	n.Run("CLIENT PAUSE 600000 WRITE")
	if n.Kind.IsSigrun() {
		awaitCalls(n, "publish")
		return
	}
	n.Await("a stuck hello", func() bool { return n.Number("blocked_clients") > 0 })
}

// awaitCalls waits until the server has run a command a few more times.
func awaitCalls(n *harness.Node, command string) {
	n.Run("CONFIG RESETSTAT")
	n.Await("calls of "+command, func() bool {
		stats := client.ParseInfo(n.Ask("INFO commandstats").Text)
		return stats.Parts("cmdstat_"+command).Int("calls") >= 3
	})
}

func TestPausedPrimaryAnswersSentinels(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ server, sentinel harness.Kind }{
		"Sigrun over Valkey": {valkey, sigrun},
		"Valkey over Sigrun": {sigrun, valkey},
		"Sigrun over Sigrun": {sigrun, sigrun},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			primary := harness.StartMonitored(t, c.server, "repl-ping-replica-period 3600")
			harness.StartMonitored(t, c.server, "replicaof "+primary.HostPort()).AwaitLink()
			config := "sentinel monitor main " + primary.HostPort() + " 1\n" + harness.NeverDown
			s := harness.StartSentinel(t, c.sentinel, config)
			// The Sentinel must not get its pings through by replacing the connection.
			expect(s, "SENTINEL DEBUG publish-period 50 ping-period 50 min-link-reconnect-period 600000", "OK")
			pauseWrites(primary)
			offset := primary.Number("master_repl_offset")
			awaitCalls(primary, "ping")
			if now := primary.Number("master_repl_offset"); now != offset {
				t.Errorf("the offset has moved from %d to %d during the pause", offset, now)
			}
		})
	}
}

func TestFailoverThatCannotCompleteChangesNothing(t *testing.T) {
	t.Parallel()
	troubles := map[string]func(p pair){
		"lags": func(p pair) {
			p.next.Run("ACL SETUSER default -client|unpause")
			p.next.Run("CLIENT PAUSE 600000 WRITE")
		},
		"refuses": func(p pair) { p.next.Run("ACL SETUSER default -psync") },
	}
	for _, servers := range []harness.Kind{sigrun, valkey} {
		for name, cause := range troubles {
			for _, option := range []string{"", "COORDINATED"} {
				t.Run(servers.Name+" "+name+" "+option, func(t *testing.T) {
					t.Parallel()
					p := startPair(t, servers, harness.PatientHandover+"\nsentinel failover-timeout main 1500")
					cause(p)
					p.old.Run("SET acknowledged 1")
					p.sentinel.Await("a failover to start", func() bool {
						return p.sentinel.Shows("SENTINEL FAILOVER main "+option, "+OK")
					})
					p.sentinel.Process.WaitLog("-failover-abort-")
					p.old.AwaitReply("INCR acknowledged", ":2")
					expect(p.next, "ROLE", "slave")
					if named := p.sentinel.PrimaryHostPort(); named != p.old.HostPort() {
						t.Errorf("the Sentinel names %s, want the old primary %s", named, p.old.HostPort())
					}
				})
			}
		}
	}
}

func TestPlannedFailoverOfAFrozenPrimary(t *testing.T) {
	t.Parallel()
	p := startPair(t, sigrun, "")
	p.old.Process.Pause()
	p.sentinel.FailOver("")
	expect(p.next, "SET k v", "OK")
	p.old.Process.Resume()
	harness.Await(t, "the demotion", func() bool { return p.old.Replicates(p.next) })
}

// Charts pause the primary before they ask for a failover. The Sentinel's next hello then gets stuck.
func TestPlannedFailoverOfAPausedPrimary(t *testing.T) {
	t.Parallel()
	for _, servers := range []harness.Kind{sigrun, valkey} {
		t.Run(servers.Name, func(t *testing.T) {
			t.Parallel()
			p := startPair(t, servers, harness.PatientHandover)
			expect(p.sentinel, "SENTINEL DEBUG publish-period 50", "OK")
			pauseWrites(p.old)
			p.sentinel.FailOver("")
			expect(p.next, "SET k v", "OK")
			p.old.AwaitReply("EXISTS k", ":1")
		})
	}
}

// The pause of a restart may outlast the demotion.
func TestPlannedFailoverToAPausedReplica(t *testing.T) {
	t.Parallel()
	p := startPair(t, sigrun, harness.PatientHandover)
	expect(p.sentinel, "SENTINEL DEBUG publish-period 50 ping-period 60000", "OK")
	pauseWrites(p.next)
	p.sentinel.FailOver("")
	expect(p.next, "SET k v", "OK")
}

// Redis 7.0 then refuses to queue any command in a transaction.
func TestPlannedFailoverAboveMaxmemory(t *testing.T) {
	t.Parallel()
	p := startPair(t, redis, harness.PatientHandover)
	expect(p.old, "CONFIG SET maxmemory 1", "OK")
	p.sentinel.FailOver("")
	expect(p.next, "SET k v", "OK")
	harness.Await(t, "the demotion", func() bool { return p.old.Replicates(p.next) })
}
