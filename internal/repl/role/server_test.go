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

func TestPromotedReplicaObeysItsEvictionPolicy(t *testing.T) {
	for policy, reply := range map[string]string{"allkeys-lru": "OK", "volatile-ttl": "OK", "noeviction": "-OOM"} {
		t.Run(policy, func(t *testing.T) {
			_, c := startWritableReplica(t, "--maxmemory", "20mb", "--maxmemory-policy", policy)
			for key := range strings.FieldsSeq("a b c d") {
				c.do("setrange "+key+" 9999999 x; expire "+key+" 100000", ":10000000", ":1")
			}
			c.do("dbsize; replicaof no one; set e 1", ":4", "OK", reply)
			if left := c.MustDo("EXISTS", "a", "b", "c", "d").Int(); (left == 4) != (policy == "noeviction") {
				t.Errorf("%s left %d of 4 keys, want all 4 with noeviction and fewer otherwise", policy, left)
			}
		})
	}
}

func TestReplicaExpiresItsOwnKeys(t *testing.T) {
	s, c := startWritableReplica(t)
	c.do("set a 1 px 1; debug log hello", "OK", "OK")
	testkit.Eventually(t, "the key expires", func() bool { return c.MustDo("DBSIZE").Int() == 0 })
	s.WaitLog(":S ")
}
