package monitoring

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/disks"
)

// setups has the test for each group of alerts, and for the dashboard's row of the same name.
var setups = map[string]func(*rig){
	"servers":     testServer,
	"databases":   testDatabases,
	"users":       testUsers,
	"disk":        testDisk,
	"tier":        testTier,
	"backups":     testBackups,
	"replication": testReplication,
	"sentinel":    testSentinel,
	"cluster":     testCluster,
	"quorum":      testQuorum,
	"shards":      testShards,
}

func testServer(r *rig) {
	tls := harness.NewTLSFiles(r)
	issue := func(days time.Duration) {
		cert, key := tls.Authority.Issue(testkit.Cert{Name: "localhost", For: days * 24 * time.Hour})
		testkit.NoError(r, os.WriteFile(tls.Cert, cert, 0o600))
		testkit.NoError(r, os.WriteFile(tls.Key, key, 0o600))
	}
	issue(8)
	n := r.scraped().With(tls.Settings()...).Start(r, "tls-port "+harness.FreePort(r), "maxmemory 1gb")
	cache := r.scraped().Start(r, "maxmemory 1mb", "maxmemory-policy allkeys-lru") // full, and yet healthy
	stored := r.scraped().Start(r, "appendonly yes")
	r.checkHealthy(n)

	r.fires("SigrunCertificateExpiring", n, func() {
		issue(6)
		n.Do("CONFIG", "SET", "tls-cert-file", tls.Cert)
	})
	r.firesUnder("SigrunSlowCommands", n, func() {
		for range 5 {
			n.Run("DEBUG SLEEP 0.02")
		}
	})
	r.fires("SigrunScriptBusy", n, func() {
		n.Run("CONFIG SET busy-reply-threshold 10")
		n.Dial().Send("EVAL", "while true do end", "0")
	})
	n.Run("SCRIPT KILL")
	n.AwaitReply("PING", "+PONG")
	exhaustLimits(r, n)
	breakDisk(r, stored)

	r.fires("SigrunDown", cache, cache.Kill)
	r.firesUnder("SigrunRestarting", n, func() {
		if r.prometheus.has(`redis_instance_info{run_id="` + n.Field("run_id") + `"}`) {
			n.Kill()
			n.Restart()
		}
	})
	r.fires("SigrunAbsent", nil, func() { r.prometheus.scrape(nil) })
}

func exhaustLimits(r *rig, n *harness.Node) {
	r.fires("SigrunMemoryAlmostFull", n, func() {
		n.Run("SETRANGE large 50000000 x")
		n.Run("CONFIG SET maxmemory %d", n.Number("used_memory")*100/97)
	})
	r.firesUnder("SigrunRefusingWrites", n, func() { n.Try("APPEND", "more", strings.Repeat("x", 1<<20)) })
	r.fires("SigrunTooManyClients", n, func() { n.Run("CONFIG SET maxclients %d", n.Number("connected_clients")) })
	r.firesUnder("SigrunRejectingClients", n, func() { n.Dial() })
}

func breakDisk(r *rig, n *harness.Node) {
	testkit.NoError(r, unix.Prlimit(n.Process.Pid, unix.RLIMIT_FSIZE, &unix.Rlimit{}, nil))
	r.fires("SigrunSaveFailing", n, func() { n.Ask("BGSAVE") })
	r.fires("SigrunAOFRewriteFailing", n, func() { n.Ask("BGREWRITEAOF") })
	r.fires("SigrunAOFFailing", n, func() { n.Dial().Send("SET", "k", "v") })
}

func testDatabases(r *rig) {
	n := r.scraped().Start(r, "database-maxmemory 0 10mb 1 1mb", "database-maxmemory-policy 1 allkeys-lru",
		"value-compression no")
	cache := n.Dial() // full, and yet healthy
	cache.MustDo("SELECT", "1")
	for i := range 2000 {
		cache.MustDo("SETRANGE", fmt.Sprint(i), "1000", "x")
	}
	r.checkHealthy(n)
	if !r.prometheus.has(`max_over_time(sigrun_database_full_ratio{db="1"}[1m]) > 0.9`) {
		r.Error("the cache is not full")
	}
	r.fires("SigrunDatabaseAlmostFull", n, func() { n.Run("DEBUG POPULATE 9200 job 1000") })
	r.fires("SigrunMemoryAlmostFull", n, func() { // only what the other databases share
		n.Run("SELECT 2")
		n.Run("SETRANGE large 50000000 x")
		n.Do("CONFIG", "SET", "database-maxmemory", "0 500mb", "maxmemory", fmt.Sprint(501<<20+54_000_000))
	})
}

func testUsers(r *rig) { r.checkHealthy(r.scraped().Start(r, "user-maxclients default 100")) }

func testDisk(r *rig) {
	disk := disks.New(r, 700<<20)
	n := r.scraped().Start(r, "dir "+disk.Path, "appendonly yes")
	cache := r.scraped().Start(r, "dir "+disk.Path, `save ""`)
	tiered := r.scraped().Start(r, "dir "+disk.Path, `save ""`, "dbfilename tiered.rdb", "maxmemory 32mb",
		"tier-dir "+r.TempDir(), "value-compression no")
	tiered.Run("SAVE")
	r.checkHealthy(n)

	r.fires("SigrunDiskAlmostFull", n, func() { n.Run("SETRANGE large 200000000 x") })
	r.fires("SigrunDiskAlmostFull", tiered, func() {
		for i := range 200 {
			tiered.Run("SETRANGE large:%d 1000000 x", i)
		}
	})
	disk.Fill()
	full := `sigrun_disk_available_bytes{instance="` + instanceOf(cache) + `"} < 2^20`
	silent := full + " unless (" + r.prometheus.rules()["SigrunDiskAlmostFull"].Query + ")"
	harness.Await(r, "no alert for a cache that never saves", func() bool { return r.prometheus.has(silent) })
	disk.Free()
}

func testTier(r *rig) {
	start := func(settings ...string) *harness.Node {
		return r.scraped().With("maxmemory 16mb", "tier-dir tier", "value-compression no").Start(r, settings...)
	}
	fill := func(n *harness.Node, prefix string, megabytes int) {
		for i := range 10 * megabytes {
			n.Run("SETRANGE %s:%d 100000 x", prefix, i)
		}
	}
	n, crowded := start("tier-max-size 1gb"), start("tier-max-size 1gb")
	cache := start("tier-max-size 64mb", "maxmemory-policy allkeys-lru") // full, and yet healthy
	fill(n, "old", 40)
	fill(cache, "old", 60)
	cache.AwaitField("tier_state", "full")

	// Keys take much of this server's memory, and the values in use take it beyond 90%.
	crowded.Run("DEBUG POPULATE 200000")
	crowded.Run("CONFIG SET maxmemory %d", crowded.Number("used_memory")*100/87)
	r.checkHealthy(n)
	full := `redis_memory_used_bytes{instance="` + instanceOf(crowded) + `"} / redis_memory_max_bytes > 0.9`
	silent := full + " unless (" + r.prometheus.rules()["SigrunMemoryAlmostFull"].Query + ")"
	harness.Await(r, "no alert for the memory of a healthy tier", func() bool {
		fill(crowded, "old", 2) // idle values leave the memory within seconds
		return r.prometheus.has(silent)
	})

	r.fires("SigrunTierKeysFillMemory", crowded, func() { crowded.Run("DEBUG POPULATE 30000 more") })
	r.fires("SigrunTierAlmostFull", n, func() { n.Run("CONFIG SET tier-max-size 64mb") })
	n.Run("CONFIG SET tier-max-size 1gb tier-timeout 100")
	n.Run("DEBUG TIER COLD old:0")
	n.Run("DEBUG TIER DELAY 1000")
	r.firesUnder("SigrunTierErrors", n, func() { n.Try("GET", "old:0") })
	testkit.NoError(r, unix.Prlimit(n.Process.Pid, unix.RLIMIT_FSIZE, &unix.Rlimit{}, nil))
	r.firesUnder("SigrunTierFailing", n, func() { n.Run("CONFIG SET maxmemory 8mb") })
}

// testBackups serves the metrics of node_exporter and kube-state-metrics itself, because it cannot wait for a day.
func testBackups(r *rig) {
	const (
		touched   = `node_textfile_mtime_seconds{file="/var/lib/prometheus/node-exporter/sigrun-backup.prom"}`
		created   = `kube_cronjob_created{namespace="shop",cronjob="cache-sigrun-backup"}`
		succeeded = `kube_cronjob_status_last_successful_time{namespace="shop",cronjob="cache-sigrun-backup"}`
		unrelated = `kube_cronjob_created{namespace="shop",cronjob="cache-sigrun-restore"}`
	)
	type hoursAgo map[string]int64
	var ages atomic.Value
	healthy := hoursAgo{touched: 25, created: 100, succeeded: 25, unrelated: 100}
	ages.Store(healthy)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for metric, hours := range ages.Load().(hoursAgo) {
			fmt.Fprintln(w, metric, time.Now().Unix()-hours*3600)
		}
	}))
	defer server.Close()
	exporter := server.Listener.Addr().String()
	r.targets = append(r.targets, exporter)
	n := r.scraped().Start(r)
	r.checkHealthy(n)
	testArchive(r, n)

	r.firesAt("SigrunBackupOld", exporter, func() { ages.Store(hoursAgo{touched: 27}) })
	r.firesAt("SigrunBackupCronJobOld", exporter, func() { ages.Store(hoursAgo{created: 100, succeeded: 27}) })
	ages.Store(healthy)
	r.firesAt("SigrunBackupCronJobOld", exporter, func() { ages.Store(hoursAgo{created: 27}) })
}

func testReplication(r *rig) {
	f := harness.StartFleet(r, r.scraped(), r.scraped())
	primary, replica := f.Primary, f.Replicas[0]
	r.checkHealthy(primary)

	r.fires("SigrunReplicaLagging", primary, replica.Process.Pause)
	replica.Process.Resume()
	r.firesUnder("SigrunRepeatedFullSyncs", primary, func() {
		primary.AwaitReplicas(1)
		primary.Run("DEBUG CHANGE-REPL-ID")
		primary.Run("CLIENT KILL TYPE replica")
	})
	r.fires("SigrunReplicaLinkDown", replica, primary.Kill)
}

func testSentinel(r *rig) {
	two := func() []harness.Kind { return []harness.Kind{r.scraped(), r.scraped()} }
	g := harness.StartSentinelGroup(r, two(), two())
	s := g.Sentinels[0].Node
	r.checkHealthy(g.Servers[0])

	// The other Sentinel keeps its long timeout, so a stall causes no failover.
	s.Run("SENTINEL SET %s down-after-milliseconds 2000", harness.MonitoredName)
	r.fires("SigrunSentinelNoReplica", s, g.Servers[1].Kill)
	r.fires("SigrunSentinelNoQuorum", s, g.Sentinels[1].Kill)
	r.fires("SigrunSentinelPrimaryDown", s, g.Servers[0].Kill)
	r.fires("SigrunSentinelTilt", s, func() {
		s.Run("SENTINEL DEBUG tilt-trigger 500 tilt-period 600000")
		s.Await("TILT mode", func() bool {
			s.Process.Pause()
			time.Sleep(time.Second)
			s.Process.Resume()
			return s.Shows("INFO", "sentinel_tilt:1")
		})
	})
}

func testCluster(r *rig) {
	c := harness.StartCluster(r, 3, r.scraped(), r.scraped(), r.scraped(), r.scraped(), r.scraped(), r.scraped())
	n := c.Nodes[0]
	r.checkHealthy(n)

	r.fires("SigrunClusterShardWithoutReplica", c.Nodes[2], c.Replica(2).Kill)
	n.Run("CONFIG SET cluster-require-full-coverage no cluster-node-timeout 3000")
	r.fires("SigrunClusterSlotsUnserved", n, c.Nodes[2].Kill)
	r.fires("SigrunClusterDown", n, c.Nodes[1].Kill)
}

func testQuorum(r *rig) {
	g := harness.StartGroup(r, r.scraped(), r.scraped(), r.scraped())
	r.checkHealthy(g.Leader().Node)

	r.firesUnder("SigrunQuorumFrequentElections", g.Members[0].Node, func() {
		old := g.Leader()
		term := old.Info("quorum")["quorum_term"]
		if r.prometheus.has("min(sigrun_quorum_term) == " + term) {
			old.Await("a handover", func() bool {
				old.Ask("FAILOVER")
				return old.Info("quorum")["quorum_term"] != term
			})
			g.Settle()
		}
	})

	leader, followers := g.Leader(), g.Followers()
	survivor := followers[0]
	r.fires("SigrunQuorumDegraded", leader.Node, followers[1].Kill)
	r.firesUnder("SigrunQuorumSlowCommits", leader.Node, func() {
		survivor.Process.Pause()
		leader.Dial().Send("INCR", "n")
		time.Sleep(time.Second)
		survivor.Process.Resume()
	})
	r.fires("SigrunQuorumNoLeader", survivor.Node, leader.Kill)
	r.fires("SigrunQuorumProblem", survivor.Node, func() {
		folder := filepath.Join(survivor.Dir, "quorum")
		testkit.NoError(r, os.Rename(folder, folder+".moved"))
	})
}

func testShards(r *rig) {
	member := func() harness.Kind {
		return r.scraped().With("cluster-enabled yes", "quorum-sharded yes", "quorum-timeout 5000")
	}
	group := func() *harness.Group { return harness.StartGroup(r, member(), member(), member()) }
	s := harness.ShardsOf(r, group(), group())
	s.Add(1)
	r.queries = append(r.queries, dashboardQueries(r.T)["cluster"]...)
	r.checkHealthy(s.Coordinator())

	spare := harness.StartGroup(r, member()).Leader().Node
	r.fires("SigrunShardProblem", spare, func() { r.prometheus.scrape(r.targets) })
	if r.isFiring("SigrunClusterDown", instanceOf(spare)) {
		r.Error("got SigrunClusterDown for a group that is in no cluster, want only SigrunShardProblem")
	}

	r.fires("SigrunShardMovesStalled", nil, func() {
		s.Coordinator().Run("QUORUM SHARD PAUSE 600")
		s.Move("b", 1)
	})
	r.fires("SigrunShardMovesFailing", nil, func() {
		s.Coordinator().Run("CONFIG SET maxmemory 1") // for all shards, so the target has no room
		s.Coordinator().Run("QUORUM SHARD PAUSE 0")
	})
	kill := func(members []*harness.Member) func() {
		return func() {
			for _, m := range members {
				m.Kill()
			}
		}
	}
	coordinator := s.Groups[0].Members
	r.fires("SigrunClusterSlotsUnserved", coordinator[0].Node, func() {
		r.fires("SigrunShardDown", nil, kill(s.Groups[1].Members))
	})
	r.fires("SigrunClusterDown", coordinator[0].Node, kill(coordinator[1:]))
}

// testArchive plays an archiver whose store hangs, and then works again.
func testArchive(r *rig, n *harness.Node) {
	archiver := n.Dial()
	storedUntil := func(t time.Time) {
		archiver.Send("REPLCONF", "ACK", "0", "STORED", "0", "UNTIL", fmt.Sprint(t.UnixMilli()))
	}
	r.fires("SigrunArchiveOld", n, func() {
		n.Run("CONFIG SET repl-timestamps yes repl-timeout 3600")
		archiver.MustDo("REPLCONF", "archiver", "1")
		archiver.Send("PSYNC", "?", "-1")
		storedUntil(time.Now().Add(-time.Hour))
	})
	r.repeatUntil("the end of SigrunArchiveOld", func() { storedUntil(time.Now()) }, func() bool {
		return r.prometheus.has("sigrun_archive_age_seconds < 60") && !r.isFiring("SigrunArchiveOld", instanceOf(n))
	})
	r.fires("SigrunArchiverGone", nil, archiver.Close)
}
