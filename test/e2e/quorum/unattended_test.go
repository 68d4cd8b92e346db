package quorum

import (
	"bufio"
	"io"
	"os/exec"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// unknownSurplus has a malformed name, so that no DNS server is asked.
const unknownSurplus = "--surplus=no..host"

func TestShardsToolBelievesTheCoordinatorOverDNS(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add(1)
	coordinator := addresses(s.Groups[0])
	runTool(t, 2, "needs --remove-only", "shards", coordinator, unknownSurplus)
	runTool(t, 0, "Removing shard 2", "shards", "--remove-only", unknownSurplus, coordinator)
	s.Coordinator().ExpectNumber("shard_count", 1)
}

func TestShardsToolLooksForTheSurplusInDNS(t *testing.T) {
	s := startShards(t, 2, 1, "quorum-timeout 500")
	s.Add(1)
	coordinator := addresses(s.Groups[0])
	s.Groups[1].Members[0].Kill()
	s.Coordinator().AwaitReply("INFO shards", "shard 2 is down")
	runTool(t, 0, "does not exist", "shards", "--remove-only", unknownSurplus, coordinator)
	s.Groups[0].Members[0].Kill()
	runTool(t, 0, "does not exist", "shards", "--remove-only", unknownSurplus, coordinator)
	runTool(t, 1, "not done after", "shards", "--remove-only", "--surplus=localhost", "--timeout=300ms", coordinator)
}

func TestShardsToolGivesWayToARemoval(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add()
	s.Coordinator().Expect("+OK", "QUORUM", "SHARD", "PAUSE", "600")
	second := addresses(s.Groups[1])
	tool := exec.CommandContext(t.Context(), testkit.SigrunBinary(t), "quorum", "shards", "--add-only", "--timeout=30s",
		addresses(s.Groups[0]), second)
	pipe, err := tool.StdoutPipe()
	testkit.NoError(t, err)
	tool.Stderr = tool.Stdout
	testkit.NoError(t, tool.Start())
	output := bufio.NewReader(pipe)
	for line := ""; !strings.Contains(line, "paused"); {
		line, err = output.ReadString('\n')
		testkit.NoError(t, err)
	}

	s.Coordinator().Expect("+OK", "QUORUM", "SHARD", "REMOVE", second)
	rest, _ := io.ReadAll(output) // Wait reports how the tool has ended
	if tool.Wait() == nil || !strings.Contains(string(rest), "somebody else") {
		t.Errorf("want the tool to fail because of the concurrent removal, got:\n%s", rest)
	}
	s.Coordinator().AwaitField("shard_count", "1")
}

func TestShardsToolLeavesASingleGroupAlone(t *testing.T) {
	t.Parallel()
	g := harness.StartGroup(t, harness.Sigrun)
	runTool(t, 0, "serves all slots", "shards", "--add-only", addresses(g))
	m := g.Members[0]
	m.Kill()
	m.Restart("cluster-enabled yes", "quorum-sharded yes", "cluster-databases 16")
	runTool(t, 0, "serves all slots", "shards", "--add-only", addresses(g))
	g.Leader().ExpectNumber("shard_id", 0)

	empty := harness.StartGroup(t, harness.Sharded)
	runTool(t, 0, "shard 1 has 16384 slots", "shards", "--add-only", addresses(empty))
}
