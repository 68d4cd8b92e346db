//go:build clients

package clients

import (
	"fmt"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// In each stage a program sets the key of that name. Before all but the first, it asks for
// the fault of that name.
var failoverStages = []string{"start", "planned", "killed"}

type follower func(t *testing.T, answer func(fault string), ports ...string) (said map[string]string)

var sentinelFollowers = map[string]follower{
	"go-redis": followWithGoRedis,
	"redis-py": python("follow_sentinel.py").run,
	"ioredis":  javaScript("follow_sentinel.js").run,
	"Jedis":    java("JedisSentinel.java").run,
	"Lettuce":  java("LettuceSentinel.java").run,
}

func TestSentinel(t *testing.T) {
	for library, follow := range sentinelFollowers {
		t.Run(library, func(t *testing.T) {
			three := slices.Repeat([]harness.Kind{harness.Sigrun}, 3)
			g := harness.StartSentinelGroup(t, three, three)
			var ports []string
			for _, s := range g.Sentinels {
				ports = append(ports, s.Port)
			}
			judge(t, failoverStages, follow(t, func(fault string) {
				if fault == "planned" {
					g.FailOver("")
				} else {
					g.KillPrimary()
				}
			}, ports...))
			if keys := g.Settle().Ask("KEYS *").Texts(); len(keys) != len(failoverStages) {
				t.Errorf("the last primary has the keys %q, want %d keys", keys, len(failoverStages))
			}
		})
	}
}

func followWithGoRedis(t *testing.T, answer func(fault string), ports ...string) map[string]string {
	options := &redis.FailoverOptions{MasterName: harness.MonitoredName}
	for _, port := range ports {
		options.SentinelAddrs = append(options.SentinelAddrs, fmt.Sprint("127.0.0.1:", port))
	}
	c, said := redis.NewFailoverClient(options), map[string]string{}
	defer c.Close()
	for i, stage := range failoverStages {
		if i > 0 {
			answer(stage)
		}
		testkit.NoError(t, c.Set(t.Context(), stage, 1, 0).Err())
		said[stage] = "ok"
	}
	return said
}
