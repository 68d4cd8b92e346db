package role

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// startWritableReplica starts a whole server whose primary never answers.
func startWritableReplica(t *testing.T, args ...string) (*testkit.Server, client) {
	s := testkit.StartSigrun(t, args...)
	return s, client{s.Dial(t), t}.do("config set replica-read-only no; replicaof 127.0.0.1 0", "OK", "OK")
}

func TestPromotionEvictsNothing(t *testing.T) {
	s, c := startWritableReplica(t, "--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru")
	for key := range strings.FieldsSeq("a b c d") {
		c.do("setrange "+key+" 9999999 x", ":10000000")
	}
	c.do("replicaof no one; set e 1; dbsize", "OK", "-OOM", ":4")
	s.WaitLog("ignored as a replica")
	c.do("config set maxmemory 21mb", "OK")
	testkit.Eventually(t, "eviction resumes", func() bool { return c.MustDo("DBSIZE").Int() < 4 })
}

func TestReplicaExpiresItsOwnKeys(t *testing.T) {
	s, c := startWritableReplica(t)
	c.do("set a 1 px 1; debug log hello", "OK", "OK")
	testkit.Eventually(t, "the key expires", func() bool { return c.MustDo("DBSIZE").Int() == 0 })
	s.WaitLog(":S ")
}
