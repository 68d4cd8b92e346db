package quorum

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestRemovedGroupHasNoSay(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add(1)
	removed := s.Leader(1)
	subscriber := removed.Dial()
	subscriber.MustDo("SUBSCRIBE", "news")
	s.Remove(1)
	harness.Await(t, "the end of a subscriber who would hear nothing", func() bool {
		_, err := subscriber.TryDo("PING")
		return err != nil
	})
	lines := []string{"QUORUM SHARD PAUSE 600", "QUORUM SHARD ADD", "SUBSCRIBE news", "PUBLISH news none"}
	for _, line := range lines {
		expectError(removed, line, "has been removed")
	}
	if testkit.HasCommand("FT.CREATE") {
		expectError(removed, "FT.CREATE books SCHEMA title TEXT", "CLUSTERDOWN")
	}
	removed.AwaitReply("INFO shards", "shard_problem:this group has been removed")
	s.Add(1)
	removed.Expect(":0", "PUBLISH", "news", "back")
}

func TestNewShardGetsAllUsersOfTheCoordinator(t *testing.T) {
	t.Parallel()
	coordinator := harness.StartGroup(t, harness.Sharded.With("user reader on >secret ~* +get"))
	other := harness.StartGroup(t, harness.Sharded.With("user reader on nopass ~* +@all", "user extra on nopass"))
	s := harness.ShardsOf(t, coordinator, other)
	s.Add(1)
	if got, want := s.Leader(1).Ask("ACL LIST").String(), s.Coordinator().Ask("ACL LIST").String(); got != want {
		t.Errorf("the new shard has the users %s, and the coordinator has %s", got, want)
	}
}

func TestMovesAreSmallBesideMaxmemory(t *testing.T) {
	s := startShards(t, 2, 1, "maxmemory 30mb", "maxmemory-policy allkeys-lru")
	s.Add(1)
	const fillSlots = "for i = 1, 4000 do server.pcall('SET', 'key:' .. i, string.rep('v', 8000)) end"
	s.Leader(1).Do("EVAL", fillSlots, "0")
	before := s.Coordinator().Number("shard_moves_received")
	s.Remove(1)
	if moves := s.Coordinator().Number("shard_moves_received") - before; moves < 4 {
		t.Errorf("half of maxmemory arrived in %d moves, want at least 4 to allow for eviction", moves)
	}
}
