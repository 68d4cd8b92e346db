package quorum

import (
	"fmt"
	"strconv"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/test/harness"
)

// With three shards, these hash tags are at the first, the second and the third. An even split of the third shard's
// slots gives its tag to the coordinator.
const coordinatorTag, secondTag, thirdTag = "b", "c", "d"

// startThreeShards returns a cluster in which each shard has room for one hash tag of 18 MB, but not for two.
func startThreeShards(t *testing.T, policy string) *harness.Shards {
	s := startShards(t, 3, 1, "maxmemory 32mb", "maxmemory-policy "+policy, "cluster-databases 2",
		"value-compression no")
	s.Add(1, 2)
	return s
}

// fillTag writes 18 MB with one hash tag: a few large values among many small ones, in two databases.
func fillTag(s *harness.Shards, tag string) {
	const script = "for i = 1, 900 do server.call('SETRANGE', KEYS[1] .. i, i % 50 == 0 and 510000 or 1, 'v') end"
	c := s.Owner(tag).Leader().Dial()
	for db := range 2 {
		c.MustDo("SELECT", strconv.Itoa(db))
		c.MustDo("EVAL", script, "1", "{"+tag+"}")
	}
}

func expectTagsApart(t *testing.T, s *harness.Shards) {
	t.Helper()
	for i := range 2 {
		keys, evicted := s.Leader(i).Do("DBSIZE").Int(), s.Leader(i).Number("evicted_keys")
		if keys != 900 || evicted > 0 {
			t.Errorf("shard %d has %d keys and has evicted %d, want 900 and 0", i+1, keys, evicted)
		}
	}
}

// drainWhilePaused has the coordinator plan the removal of the third shard, and calls grow before the first move.
func drainWhilePaused(s *harness.Shards, grow func()) {
	s.Coordinator().Run("QUORUM SHARD PAUSE 3600")
	s.Coordinator().Run("QUORUM SHARD REMOVE %s", s.Groups[2].Members[0].Listed)
	grow()
	s.Coordinator().Run("QUORUM SHARD PAUSE 0")
}

func TestDrainTakesALargeSlotWhereThereIsRoom(t *testing.T) {
	s := startThreeShards(t, "allkeys-lru")
	fillTag(s, coordinatorTag)
	fillTag(s, thirdTag)
	s.Remove(2)
	expectTagsApart(t, s)
}

func TestDrainFollowsDataThatGrowAfterThePlan(t *testing.T) {
	s := startThreeShards(t, "allkeys-lru")
	drainWhilePaused(s, func() {
		fillTag(s, coordinatorTag)
		fillTag(s, thirdTag)
	})
	s.AwaitMoves()
	expectTagsApart(t, s)
}

func TestSlotThatFitsNowhereIsNamed(t *testing.T) {
	s := startThreeShards(t, "noeviction")
	coordinator, slot := s.Coordinator(), hashslot.Slot([]byte(thirdTag))
	named := fmt.Sprintf("slot %d has 17.", slot)
	fillTag(s, coordinatorTag)
	fillTag(s, secondTag)
	fillTag(s, thirdTag)
	expectError(coordinator, fmt.Sprintf("CLUSTER MIGRATESLOTS SLOTSRANGE %d %[1]d NODE %s", slot,
		coordinator.Do("CLUSTER", "MYID").Text), named)
	expectError(coordinator, "QUORUM SHARD REMOVE "+s.Groups[2].Members[0].Listed, named)

	s.Leader(2).Run("FLUSHALL SYNC")
	drainWhilePaused(s, func() { fillTag(s, thirdTag) })
	coordinator.AwaitReply("INFO shards", named)
	coordinator.AwaitReply("QUORUM SHARD LIST", named)
	s.Leader(1).Run("FLUSHALL SYNC") // the slot's goal is still the coordinator
	s.AwaitMoves()
	expectTagsApart(t, s)
}
