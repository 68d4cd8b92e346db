package quorum

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestRecoveredShardWaitsForTheCoordinator(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	k := harness.Sharded.With("quorum-timeout 1000")
	s := harness.ShardsOf(t, harness.StartGroup(t, k), harness.StartGroup(t, k, k, k))
	s.Add(1)
	g, coordinator := s.Groups[1], s.Groups[0].Members[0]
	const keptKey = "d"
	s.Do("SET", keptKey, "kept")
	s.Do("SET", highKey, "old")
	survivor := g.Followers()[0]
	survivor.AwaitOffsetOf(g.Leader().Node)
	survivor.Shutdown()
	s.Move(highKey, 0) // the survivor does not hear of this
	s.AwaitMoves()
	coordinator.Do("SET", highKey, "new")

	coordinator.Kill()
	for _, m := range g.Members {
		if m != survivor {
			m.Kill()
		}
	}
	survivor.Restart()
	survivor.AwaitReply("QUORUM RECOVER ACCEPT-DATA-LOSS", "+OK")
	survivor.Expect("-CLUSTERDOWN", "GET", highKey)
	survivor.Expect("-CLUSTERDOWN", "GET", keptKey)
	coordinator.Restart()
	survivor.AwaitReply("GET "+keptKey, "kept")
	survivor.Expect("-MOVED", "GET", highKey)
	coordinator.Expect("$3\r\nnew", "GET", highKey)
}

func TestEmptyGroupReplacesALostShard(t *testing.T) {
	for lost, name := range []string{"the coordinator", "another"} {
		t.Run(name, func(t *testing.T) {
			s := startShards(t, 2, 1)
			s.Add(1)
			keys := []string{lowKey, highKey}
			for _, key := range keys {
				s.Do("SET", key, "v")
			}
			m := s.Groups[lost].Members[0]
			m.Kill()
			m.Wipe()
			m.Restart()
			m.AwaitReply("INFO shards", "run QUORUM RECOVER ACCEPT-DATA-LOSS here")
			m.Expect("-CLUSTERDOWN", "SET", keys[lost], "by mistake")
			expectError(m.Node, "QUORUM SHARD ADD", "QUORUM RECOVER")
			m.Expect("+OK", "QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
			m.AwaitReply("SET "+keys[lost]+" again", "+OK")
			s.AwaitMoves()
			s.Leader(1-lost).Expect("$1\r\nv", "GET", keys[1-lost])
		})
	}
}
