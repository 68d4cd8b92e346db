package sentinel

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestEndlessScriptCausesAFailover(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		servers   harness.Kind
		threshold string
	}{"Sigrun": {sigrun, "10"}, "Sigrun without BUSY": {sigrun, "0"}, "Valkey without BUSY": {valkey, "0"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old := harness.StartMonitored(t, c.servers, "busy-reply-threshold "+c.threshold)
			next := harness.StartMonitored(t, c.servers, "replicaof "+old.HostPort())
			old.AwaitReplicas(1)
			s := harness.StartSentinel(t, sigrun, "sentinel monitor main "+old.HostPort()+" 1\n"+harness.NeverDown)
			s.Await("the replica", func() bool { return s.CountHealthy("slave") == 1 })
			old.Run("SET k kept")
			old.Run("WAIT 1 0")

			old.Dial().Send("EVAL", "redis.call('SET', 'k', 'half') while true do end", "0")
			defer old.Kill()
			s.Run("SENTINEL SET main down-after-milliseconds 1000")
			s.Await("the failover", func() bool { return s.PrimaryHostPort() == next.HostPort() })
			expect(next, "GET k", "kept")
		})
	}
}
