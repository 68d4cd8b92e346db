package releases

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// A member's files hold the addresses of all, so stored groups have fixed ports. These lie below those of package
// testkit. Each block begins with a port that serves as its lock, followed by two for each member.
const (
	groupPorts  = 11900
	shardsPorts = 11910
	blockSize   = 7
)

func address(port int) string { return net.JoinHostPort(harness.Host, strconv.Itoa(port)) }

// reserve waits until no other test or program uses a block of ports, and keeps it until the end of the test.
func reserve(t *testing.T, block int) {
	for port := block; port < block+blockSize; port++ {
		var ln net.Listener
		harness.Await(t, "the free port "+strconv.Itoa(port), func() bool {
			var err error
			ln, err = net.Listen("tcp", address(port))
			return err == nil
		})
		if port == block {
			t.Cleanup(func() { _ = ln.Close() })
		} else {
			testkit.NoError(t, ln.Close())
		}
	}
}

// startStored starts a group of the members with some numbers. They have their ports in block, and folders in dir.
func startStored(t *testing.T, k harness.Kind, dir string, block int, numbers ...int) *harness.Group {
	g := harness.PlanGroup(t)
	for _, number := range numbers {
		m, port := g.Plan(k), block+2*number-1
		m.Public, m.Listed = harness.Attach(t, address(port)), fmt.Sprintf("%s@%d", address(port), port+1)
		m.Public.Kind, m.Dir = k, filepath.Join(dir, "member-"+strconv.Itoa(number))
		testkit.NoError(t, os.MkdirAll(m.Dir, 0o700))
	}
	for _, m := range g.Members {
		m.Start()
	}
	return g
}

func takeSnapshots(g *harness.Group) {
	g.Converge()
	for _, m := range g.Members {
		m.Do("BGREWRITEAOF")
		m.Process.WaitLog("Wrote the group's snapshot")
		m.AwaitField("quorum_snapshot_in_progress", "0")
	}
}

// setRemoved sets those of removedSettings that a release has.
func setRemoved(p program, n *harness.Node) {
	for _, line := range removedSettings {
		if p.has("@sigrun", strings.Fields(line)[0]) {
			n.Run("CONFIG SET %s", line)
		}
	}
}

const groupPassword = "set-while-running"

func writeGroup(t *testing.T, p program, dir string) {
	reserve(t, groupPorts)
	g := startStored(t, p.kind(), dir, groupPorts, 1, 2, 3)
	g.Settle()
	leader := g.Leader().Node
	leader.Run("ACL SETUSER early on >secret ~* +get")
	writeAll(t, leader, func() { takeSnapshots(g) })
	leader.Run("ACL SETUSER late on nopass +set")
	leader.Run("CONFIG SET maxmemory-policy allkeys-lfu")
	setRemoved(p, leader)
	recordAll(t, leader).save(filepath.Join(dir, "data-"+repliesFile))
	g.Converge()
	leader.Run("CONFIG SET requirepass " + groupPassword)
	recordAll(t, leader).ask("ACL LIST", "CONFIG GET maxmemory-policy").save(filepath.Join(dir, repliesFile))
	for _, m := range g.Members {
		m.Kill()
	}
}

// openGroup upgrades a group whose members have all stopped.
func openGroup(t *testing.T, dir string) {
	exported := t.TempDir()
	current(t).run(t, "quorum", "check", filepath.Join(dir, "member-1"))
	current(t).run(t, "quorum", "export", filepath.Join(dir, "member-1"), filepath.Join(exported, "dump.rdb"))
	expectReplies(t, current(t).start(t, exported), filepath.Join(dir, "data-"+repliesFile))

	reserve(t, groupPorts)
	k := harness.Sigrun
	k.Login = []string{groupPassword}
	g := startStored(t, k, dir, groupPorts, 1, 2, 3)
	g.Settle()
	expectReplies(t, g.Leader().Node, filepath.Join(dir, repliesFile))
	g.Leader().Run("SET new value")
	g.Converge()
	for _, m := range g.Members {
		m.AwaitField("quorum_format_level", strconv.Itoa(quorum.Level))
		m.AwaitField("quorum_problem", "")
		if log := m.Process.Log(); strings.Contains(log, "cannot apply") || strings.Contains(log, "does not have") {
			t.Errorf("%s has not taken over all that the group shares", m.Listed)
		}
		m.Kill()
	}

	// The stored password gives way to one in the files, like one that this release has stored.
	k = harness.Sigrun.With("requirepass from-the-files")
	k.Login = []string{"from-the-files"}
	g = startStored(t, k, dir, groupPorts, 1, 2, 3)
	g.Settle()
	g.Leader().Await("the edit", func() bool {
		return slices.ContainsFunc(g.Members, func(m *harness.Member) bool {
			return strings.Contains(m.Process.Log(), "has taken over the changes")
		})
	})
	g.Leader().Expect("-WRONGPASS", "AUTH", groupPassword)
}

// startShards starts two groups of one member.
func startShards(t *testing.T, p program, dir string) *harness.Shards {
	reserve(t, shardsPorts)
	k := p.kind(harness.Sharded.Settings...).With("cluster-databases 16", "repl-timestamps yes")
	s := harness.ShardsOf(t, startStored(t, k, dir, shardsPorts, 1), startStored(t, k, dir, shardsPorts, 2))
	for _, g := range s.Groups {
		g.Settle()
	}
	return s
}

func shardReplies(dir, what string, group int) string {
	return filepath.Join(dir, fmt.Sprintf("%s-%d-%s", what, group+1, repliesFile))
}

// writeShards leaves a move of half the slots in the logs, and in an archive.
func writeShards(t *testing.T, p program, dir string) {
	s := startShards(t, p, dir)
	s.Add()
	var stop func()
	writeAll(t, s.Coordinator(), func() {
		takeSnapshots(s.Groups[0])
		stop = follow(t, p, dir, s.Groups[0].Members[0].Public.Addr)
	})
	s.Add(1)
	for i, g := range s.Groups {
		n := s.Leader(i)
		n.Await("the archiver", func() bool { return n.Shows("CLIENT LIST", "flags=S") })
		recordKeys(t, n, "0", "3").save(shardReplies(dir, "keys", i))
		recordAll(t, n).ask("CLUSTER SLOTS").save(shardReplies(dir, "all", i))
		defer g.Members[0].Kill()
	}
	stop()
}

func openShards(t *testing.T, dir string) {
	restored := t.TempDir()
	current(t).run(t, "restore", filepath.Join(dir, "store"), "--until", "latest", "--dir", restored)
	s := startShards(t, current(t), dir)
	s.AwaitMoves()
	for i := range s.Groups {
		expectReplies(t, s.Leader(i), shardReplies(dir, "all", i))
		fromArchive := current(t).start(t, filepath.Join(restored, "shard-"+strconv.Itoa(i+1)))
		expectReplies(t, fromArchive, shardReplies(dir, "keys", i))
	}
	keys := s.Keys()
	s.Remove(1)
	if got := s.Coordinator().Do("DBSIZE").Int(); got != keys {
		t.Errorf("the last shard has %d keys, want all %d", got, keys)
	}
}
