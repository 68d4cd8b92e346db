package smoke

import (
	"path/filepath"
	"strings"
	"testing"

	"sigrun/test/harness"
)

func TestQuorumGroup(t *testing.T) {
	t.Parallel()
	g := harness.StartGroup(t, sigrun, sigrun, sigrun)
	follower := g.Followers()[0]
	writeData(follower.Public)
	g.Leader().Do("BGREWRITEAOF")
	g.Leader().Process.WaitLog("Wrote the group's snapshot")
	g.Leader().Run("CONFIG SET timeout 1234")
	g.Leader().Run("ACL SETUSER ann on >secret +@all")
	follower.Public.Do("SET", "after the snapshot", "v")

	killed := g.Leader()
	digest := killed.Digest()
	killed.Kill()
	expectData(g.Leader().Node, digest)
	killed.Restart()
	g.Settle()

	// A member that has lost its disk gets everything from the others.
	wiped := g.Followers()[0]
	wiped.Kill()
	wiped.Wipe()
	wiped.Restart()
	g.Settle()
	g.Converge()
	wiped.AwaitReply("CONFIG GET timeout", "1234")
	wiped.AwaitReply("ACL USERS", "ann")

	// A leader that shuts down hands over first.
	stopped := g.Leader()
	stopped.Shutdown()
	expectData(g.Leader().Node, digest)

	dir := t.TempDir()
	run(t, stopped.Listed+", voter, this one", "quorum check %v", stopped.Dir)
	run(t, "Wrote", "quorum export %v %v", stopped.Dir, filepath.Join(dir, "dump.rdb"))
	expectData(startIn(t, dir), digest)
}

func TestClusterOfGroups(t *testing.T) {
	t.Parallel()
	s := harness.StartShards(t, 2, 2)
	coordinator := strings.ReplaceAll(s.Groups[0].List(), " ", ",")
	other := strings.ReplaceAll(s.Groups[1].List(), " ", ",")
	run(t, "shard 1 has 16384 slots", "quorum shards %v", coordinator)
	digest := fill(s.Coordinator())

	run(t, "shard 2 has 8192 slots", "quorum shards %v %v", coordinator, other)
	s.AwaitMoves()
	expectData(s.Leader(1), digest)
	s.Coordinator().Expect("-MOVED 15495", "GET", tag)
	expectQueriesSpanShards(s.Coordinator())
	expectData(restoredFrom(t, s.Groups[0].Leader().Public), digest)

	run(t, "shard 1 has 16384 slots", "quorum shards %v", coordinator)
	s.AwaitMoves()
	expectData(s.Coordinator(), digest)
}
