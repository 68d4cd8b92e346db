package tier

import (
	"strconv"
	"testing"

	"sigrun/internal/testkit"
)

// A transaction from the primary waits for a snapshot that does not advance. Its cold values take all the memory that
// the tier has for reads, so the replica must not keep them meanwhile.
func TestReplicaServesColdValuesWhileItWaitsForASnapshot(t *testing.T) {
	testkit.SkipUnderRace(t, "the detector's memory counts against the limit")
	const attempts = 5 // the wait ends by itself after several seconds, which a busy machine may miss
	for range attempts {
		if readWhileWaiting(t) {
			return
		}
	}
	t.Error("the transaction never waits for the snapshot")
}

// readWhileWaiting reports whether the transaction was still waiting when the read began.
func readWhileWaiting(t *testing.T) bool {
	const hotKeys, hotLength = 1000, 24_000
	primary := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0")
	replica := testkit.StartSigrun(t, "--memory-limit", "96mb", "--maxmemory", "48mb", "--tier-dir", "tier",
		"--tier-timeout", "600000", "--value-compression", "no", "--enable-debug-command", "yes")
	p, r := primary.Dial(t), replica.Dial(t)
	r.MustDo("REPLICAOF", primary.Host, strconv.Itoa(primary.Port))
	awaitReplica(t, p, r)
	mustEach(t, p, 0, hotKeys, func(i int) []string { return []string{"SET", key(i), testkit.Noise(i, hotLength)} })
	awaitReplica(t, p, r)
	r.MustDo("CONFIG", "SET", "rdb-key-save-delay", "600000000")
	r.MustDo("BGSAVE")

	// These are newer than the snapshot, so it does not read them.
	for name, length := range map[string]int{"small": 1_200_000, "large": 2_500_000, "other": valueLength} {
		p.MustDo("SET", name, testkit.Noise(0, length))
		awaitReplica(t, p, r)
		r.MustDo("DEBUG", "TIER", "COLD", name)
	}
	p.MustDo("MULTI")
	p.MustDo("SETRANGE", "small", "0", "x")
	p.MustDo("SETRANGE", "large", "0", "x")
	mustEach(t, p, 0, hotKeys, func(i int) []string { return []string{"SETRANGE", key(i), "0", "x"} })
	p.MustDo("SET", "applied", "yes")
	p.MustDo("EXEC")
	testkit.Eventually(t, "the replica to read ahead", func() bool { return r.InfoInt("tier_reads") >= 2 })

	replies := r.Pipeline([]string{"EXISTS", "applied"}, []string{"GET", "other"}, []string{"EXISTS", "applied"})
	switch {
	case replies[0].Int() == 1:
		t.Log("the wait was over before the read began")
	case replies[1].Text != valueOf(0):
		t.Errorf("GET = %.60s, want the stored value", replies[1])
	case replies[2].Int() == 1:
		t.Error("the read has waited until the transaction was applied")
	}
	r.MustDo("CONFIG", "SET", "rdb-key-save-delay", "0")
	awaitReplica(t, p, r)
	return replies[0].Int() == 0
}
