package quorum

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func epochOf(n *harness.Node) int64 {
	return client.ParseInfo(n.Run("CLUSTER INFO").Text).Int("cluster_my_epoch")
}

// A scan that does not show the key of a moving slot has to go on at that slot.
func TestClusterScanSkipsNoHeldSlot(t *testing.T) {
	s := startShards(t, 2, 2)
	s.Add(1)
	source := s.Coordinator()
	source.Do("SET", lowKey, "v")
	for range 5 {
		s.Move(lowKey, 1)
		for hasKey := true; hasKey; { // without a pause, because the hold is brief
			reply := source.Run("CLUSTERSCAN 0-{06S}-0")
			hasKey = len(reply.Elems[1].Elems) > 0
			if !hasKey {
				source.Expect(":3300", "CLUSTER", "KEYSLOT", reply.Elems[0].Text)
			}
		}
		s.AwaitMoves()
		s.Move(lowKey, 0)
		s.AwaitMoves()
	}
}

// The target stays ready for as long as the source cannot commit its release.
func TestScansWaitForTheEndOfAMove(t *testing.T) {
	s := startShards(t, 2, 2)
	s.Add(1)
	source, target := s.Groups[0].Leader(), s.Groups[1].Leader()
	epoch := epochOf(target.Node)
	source.Do("SET", lowKey, "v")
	source.Run("CONFIG SET rdb-key-save-delay 100000000")
	s.Move(lowKey, 1)
	source.AwaitField("rdb_bgsave_in_progress", "1")
	target.Process.Pause()
	source.Dial().Send("CONFIG", "SET", "rdb-key-save-delay", "0") // the reply waits for the target
	source.AwaitReply("CONFIG GET rdb-key-save-delay", "$1\r\n0")
	resumeSource := withoutMajority(s.Groups[0], source)
	target.Process.Resume()

	target.Await("a new epoch", func() bool { return epochOf(target.Node) > epoch })
	lines := []string{"CLUSTERSCAN 0-{b}-0", "SCAN 0 COUNT 100000", "KEYS *", "CLUSTER GETKEYSINSLOT 3300 1"}
	var early []*testkit.Client
	for i, line := range lines {
		early = append(early, target.Dial())
		sendLines(t, early[i], line)
	}
	target.Await("the waiting clients", func() bool { return target.Number("blocked_clients") >= len(lines) })
	resumeSource()
	for i, c := range early {
		if reply, err := c.ReceiveAny(); !strings.HasSuffix(string(reply.Raw), "*1\r\n$1\r\nb\r\n") {
			t.Errorf("%s: got %v and %v, want the key b", lines[i], reply, err)
		}
	}
}

func TestEpochGrowsWheneverSlotsArrive(t *testing.T) {
	s := startShards(t, 2, 2)
	s.Add(1)
	target := s.Leader(1)
	for _, key := range []string{"b", "c", "f"} {
		before := epochOf(target)
		s.Move(key, 1)
		s.AwaitMoves()
		after := epochOf(target)
		if after <= before {
			t.Fatalf("the epoch is %d after the slot of %s has arrived, want more than %d", after, key, before)
		}
		line := fmt.Sprintf("%s master - 0 0 %d ", s.Groups[1].Leader().Listed, after)
		s.Coordinator().AwaitReply("CLUSTER NODES", line)
		s.Groups[1].Followers()[0].AwaitReply("CLUSTER NODES", line)
	}
}
