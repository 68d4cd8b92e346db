package quorum

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// expectOutput runs a command line of sigrun, and checks whether it succeeds and that it prints a part.
func expectOutput(t *testing.T, succeeds bool, part, line string) {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), testkit.SigrunBinary(t), strings.Fields(line)...).CombinedOutput()
	if (err == nil) != succeeds || !strings.Contains(string(output), part) {
		t.Errorf("%s: want %q, got %v and:\n%s", line, part, err, output)
	}
}

func TestOtherToolsOnShards(t *testing.T) {
	s := startShards(t, 2, 2)
	s.Add()
	fill(s.Coordinator(), 1000, 10)
	s.Add(1)
	follower := s.Groups[0].Followers()[0].Public
	cli := "cli -e -p " + follower.Port + " "

	expectOutput(t, true, "OK", cli+"-c SET "+highKey+" v")
	expectOutput(t, true, "1001 keys in 2 primaries", cli+"--cluster info "+follower.Addr)
	harness.Await(t, "a check that passes", func() bool { // followers learn of a move a moment after their leader
		return exec.Command(testkit.SigrunBinary(t), "cli", "--cluster", "check", follower.Addr).Run() == nil
	})
	for _, subcommand := range []string{"fix NODE", "rebalance NODE", "del-node NODE id", "add-node NODE NODE"} {
		line := cli + "--cluster " + strings.ReplaceAll(subcommand, "NODE", follower.Addr)
		expectOutput(t, false, "use sigrun quorum shards", line)
	}

	file := filepath.Join(t.TempDir(), "keys.jsonl")
	expectOutput(t, true, "Covered database 0 of all 16384 slots on 2 shards.", cli+"--all --export "+file)
	for i := range s.Groups {
		s.Leader(i).Do("FLUSHALL")
	}
	expectOutput(t, true, "", cli+"--yes --import "+file)
	if keys := s.Keys(); keys != 1001 {
		t.Errorf("%d keys after the import, want 1001", keys)
	}

	single := harness.Sigrun.Start(t)
	expectOutput(t, false, "1001 different", "migrate verify "+follower.Addr+" "+single.Addr)
	expectOutput(t, true, "Sampled 1001 keys", cli+"-c --bigkeys")
	expectOutput(t, true, "passed for all 16384 slots on 2 shards",
		"migrate --check --accept persistence,replicas "+follower.Addr+" "+single.Addr)
	expectOutput(t, false, "The source is empty", "migrate --scan --yes "+single.Addr+" "+follower.Addr)
	single.Do("SET", "{b}imported", "v")
	expectOutput(t, true, " to "+s.Groups[0].Leader().Public.Addr,
		"cli --cluster import "+follower.Addr+" --cluster-from "+single.Addr)
	expectOutput(t, true, "Cluster has 2 primary nodes", "benchmark --cluster -q -t set -n 200 -p "+follower.Port)
}

func TestToolsRefuseToReadAllKeysDuringAMove(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add(1)
	coordinator := s.Groups[0].Members[0].Public
	s.Groups[1].Members[0].Process.Pause() // the move then stays open
	defer s.Groups[1].Members[0].Process.Resume()
	s.Coordinator().Expect("+OK", "QUORUM", "SHARD", "REMOVE", s.Groups[1].Members[0].Listed)
	harness.Await(t, "an open move", func() bool { return s.Coordinator().Info("shards")["shard_open_move"] != "0" })

	expectOutput(t, false, "slots are moving", "cli -p "+coordinator.Port+" --all --export -")
	expectOutput(t, false, "slots are moving", "migrate verify "+coordinator.Addr+" "+harness.Sigrun.Start(t).Addr)
}

func TestClusterCheckFailsOnAMemberWithoutALeader(t *testing.T) {
	s := startShards(t, 1, 2)
	s.Add()
	survivor := s.Groups[0].Followers()[0]
	s.Groups[0].Leader().Kill()
	survivor.AwaitField("quorum_state", "no-leader")
	expectOutput(t, false, "has no leader", "cli --cluster check "+survivor.Addr)
}

func TestExportOfAShardNamesItsSlots(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add(1)
	m := s.Groups[1].Members[0]
	dir := m.Do("CONFIG", "GET", "dir").Texts()[1]
	m.Kill()
	expectOutput(t, true, "only one shard, with 8192 of 16384 slots (8192-16383)",
		"quorum export "+dir+" "+filepath.Join(t.TempDir(), "shard.rdb"))
}

func TestHotKeysSessionTakesTheSlotsOfItsShard(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add(1)
	expectError(s.Coordinator(), "HOTKEYS START METRICS 1 CPU SLOTS 1 16383", "not handled by this node")
	s.Leader(1).Run("HOTKEYS START METRICS 1 CPU SLOTS 1 16383")
}
