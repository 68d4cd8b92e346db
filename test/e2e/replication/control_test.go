package replication

import (
	"testing"

	"sigrun/test/harness/workload"
	"sigrun/test/robustness/variants"
)

// Each fault test must catch a server that has the bug it looks for. One build has both
// bugs, because neither affects the other's test.
func TestControls(t *testing.T) {
	variants.Use(t, variants.ReplicationBugs...)
	t.Run("WAIT ignores the offset", func(t *testing.T) {
		if killAfterWait(t, sigrun, sigrun) == nil {
			t.Error("no lost write was noticed")
		}
	})
	t.Run("the replica takes the position before the data", func(t *testing.T) {
		s := newInterruptedSync(t, sigrun)
		for at := 101; at < syncBytes; at += 2 {
			if s.killAt(at) != nil {
				return
			}
		}
		t.Error("no difference was noticed")
	})
}

func TestCompareNoticesDifferences(t *testing.T) {
	t.Parallel()
	primary, replica := start(t), start(t, "replica-read-only no")
	primary.Do("SET", "string:0", "v", "EX", "100000")
	primary.Do("XADD", "stream:0", "*", "f", "v")
	primary.Do("XGROUP", "CREATE", "stream:0", "group", "0")
	primary.Do("FUNCTION", "LOAD", workload.Library("1"))
	for _, change := range []string{
		"SET other v", "EXPIRE string:0 200000", "XREADGROUP GROUP group c STREAMS stream:0 >", "FUNCTION FLUSH",
	} {
		replica.ReplicaOf(primary.Port)
		workload.Converge(primary.Node, replica.Node)
		replica.Run("%s", change)
		if workload.Compare(primary.Node, replica.Node) == nil {
			t.Errorf("%s on the replica went unnoticed", change)
		}
		replica.Do("REPLICAOF", "NO", "ONE")
	}
}
