package quorum

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// addresses returns a group's argument for "sigrun quorum shards".
func addresses(g *harness.Group) string { return strings.ReplaceAll(g.List(), " ", ",") }

func TestShardsToolMatchesTheList(t *testing.T) {
	s := startShards(t, 3, 1)
	coordinator, second, third := addresses(s.Groups[0]), addresses(s.Groups[1]), addresses(s.Groups[2])
	absent := harness.Host + ":" + harness.FreePort(t) + "@" + harness.FreePort(t)

	runTool(t, 0, "There is no cluster", "shards", "--remove-only", coordinator, absent)
	runTool(t, 0, "shard 1 has 16384 slots", "shards", coordinator)
	fill(s.Coordinator(), 1000, 10)
	runTool(t, 0, "shard 3 has 5461 slots", "shards", coordinator, absent+","+second, third)

	s.Move(lowKey, 1)
	s.AwaitMoves()
	version := s.Coordinator().Info("shards")["shard_map_version"]
	alias := strings.Replace(third, harness.Host, "localhost", 1)
	runTool(t, 0, "shard 2 has 5462 slots", "shards", coordinator, second, alias)
	runTool(t, 0, "The cluster is ready", "shards", coordinator, "--add-only")
	runTool(t, 0, "No shard is left", "shards", coordinator, second, third, absent, "--remove-only")
	runTool(t, 1, "not done after", "shards", coordinator, second, absent, "--remove-only", "--timeout", "300ms")
	runTool(t, 1, "the first must be the coordinator", "shards", second, coordinator)
	runTool(t, 1, "members of one group", "shards", coordinator, third, alias)
	if now := s.Coordinator().Info("shards")["shard_map_version"]; now != version {
		t.Fatalf("the map has changed from version %s to %s", version, now)
	}

	s.Coordinator().Expect("+OK", "QUORUM", "SHARD", "PAUSE", "600")
	harness.Await(t, "a removal that is paused", func() bool {
		return strings.Contains(runTool(t, 1, "not done after", "shards", coordinator, "--timeout", "500ms"), "paused")
	})
	harness.Await(t, "a shard that is taken back", func() bool {
		runTool(t, 1, "not done after", "shards", coordinator, second, "--timeout", "500ms")
		return strings.HasPrefix(s.Coordinator().Info("shards")["shard2"], "state=active")
	})
	s.Coordinator().Expect("+OK", "QUORUM", "SHARD", "PAUSE", "0")
	runTool(t, 0, "shard 1 has 8192 slots, shard 2 has 8192 slots.", "shards", coordinator, second)
	runTool(t, 0, "Removing shard 2 ("+second, "shards", coordinator, "--remove-only")
	s.Coordinator().Expect(":1000", "DBSIZE")
}

func TestShardsToolWaitsForGroupsAndLeaders(t *testing.T) {
	s := startShards(t, 1, 3)
	late := harness.PlanGroup(t, harness.Sharded)
	s.Add()
	fill(s.Coordinator(), 1000, 10)
	s.Coordinator().Expect("+OK", "QUORUM", "SHARD", "PAUSE", "600")

	var output strings.Builder
	tool := exec.CommandContext(t.Context(), testkit.SigrunBinary(t), "quorum", "shards", "--timeout", "2m",
		addresses(s.Groups[0]), addresses(late))
	tool.Stdout, tool.Stderr = &output, &output
	testkit.NoError(t, tool.Start())
	late.Members[0].Start()
	harness.Await(t, "the new shard", func() bool {
		return strings.HasPrefix(s.Coordinator().Info("shards")["shard2"], "state=active")
	})
	s.Groups[0].Leader().Kill()
	s.Coordinator().AwaitReply("QUORUM SHARD PAUSE 0", "+OK")
	if err := tool.Wait(); err != nil {
		t.Fatalf("%v:\n%s", err, &output)
	}
	late.Leader().AwaitField("shard_slots", "8192")
}

// The tool tells a refusal from a passing error by the server's words.
func TestShardsToolEndsAtARefusal(t *testing.T) {
	s := startShards(t, 1, 1)
	s.Add()
	fill(s.Coordinator(), 3000, 10000)
	other := func(settings ...string) *harness.Shards { return harness.StartShards(t, 1, 1, settings...) }
	foreign := other()
	foreign.Add()
	single := harness.StartGroup(t, harness.Sigrun.With("cluster-enabled yes"))
	single.Leader().Expect("+OK", "SET", "k", "v")
	single.Members[0].Kill()
	single.Members[0].Start("quorum-sharded yes")

	for message, group := range map[string]*harness.Group{
		"the same quorum-secret":     other("quorum-secret another-" + harness.GroupSecret).Groups[0],
		"the same cluster-databases": other("cluster-databases 3").Groups[0],
		"cluster-cross-slot no":      other("cluster-cross-slot yes").Groups[0],
		"Raise maxmemory":            other("maxmemory 12mb").Groups[0],
		"Remove it there first":      foreign.Groups[0],
		"with empty directories":     single,
	} {
		output := runTool(t, 1, message, "shards", addresses(s.Groups[0]), addresses(group), "--timeout", "1m")
		if strings.Contains(output, "not done after") {
			t.Errorf("the tool waited for its timeout, want an immediate failure:\n%s", output)
		}
	}
}

func TestShardsToolEndsAtAPlainGroup(t *testing.T) {
	t.Parallel()
	output := runTool(t, 1, "one member at a time", "shards", addresses(harness.StartGroup(t, harness.Sigrun)),
		"--timeout", "1m")
	if strings.Contains(output, "not done after") {
		t.Errorf("the tool waited for its timeout, want an immediate failure:\n%s", output)
	}
}

func TestShardsToolLogsIn(t *testing.T) {
	g := harness.StartShards(t, 1, 1).Groups[0]
	g.Leader().Expect("+OK", "CONFIG", "SET", "requirepass", "sesame")
	runTool(t, 1, ": NOAUTH", "shards", addresses(g))
	file := filepath.Join(t.TempDir(), "password")
	testkit.NoError(t, os.WriteFile(file, []byte("sesame\n"), 0o600))
	t.Setenv("SIGRUN_TARGET_PASSWORD_FILE", file)
	runTool(t, 1, "WRONGPASS", "shards", addresses(g), "--user", "nobody")
	runTool(t, 0, "The cluster is ready", "shards", addresses(g))
}

func TestShardsToolUsage(t *testing.T) {
	runTool(t, 0, "--remove-only", "shards", "--help")
	runTool(t, 2, "expected the address", "shards")
	runTool(t, 2, "listed twice", "shards", "a:1", "b:1,a:1")
	runTool(t, 2, "not a URL", "shards", "redis://:secret@a:1")
	runTool(t, 2, "exclude each other", "shards", "a:1", "--add-only", "--remove-only")
	runTool(t, 2, "need --tls", "shards", "a:1", "--cacert", "ca.pem")
}
