package scripts

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
)

func connect(n *harness.Node) *remote.Conn {
	conn := &remote.Conn{Endpoint: client.Endpoint{Addr: n.Addr}, Timeout: time.Minute}
	n.T().Cleanup(conn.Close)
	return conn
}

// keepRunning repeats commands until the test ends.
func keepRunning(t *testing.T, server *harness.Node, commands ...[]string) {
	var isDone atomic.Bool
	var running sync.WaitGroup
	c := server.Dial()
	running.Go(func() {
		for !isDone.Load() {
			_, _ = c.TryPipeline(commands...) // some are meant to fail
		}
	})
	t.Cleanup(func() {
		isDone.Store(true)
		running.Wait()
	})
}

func TestCollectEndsOnceAllAreFound(t *testing.T) {
	source, target := harness.Valkey.OrSigrun().Start(t, "slowlog-log-slower-than 0"), harness.Sigrun.Start(t)
	long := "return 1 --" + strings.Repeat("x", 500) // the slow log cuts it short, but has the EVALSHA
	source.Do("EVALSHA", source.Do("SCRIPT", "LOAD", long).Text, "0")
	source.Run("CONFIG SET slowlog-log-slower-than -1")
	sha := source.Do("SCRIPT", "LOAD", "return 2").Text
	source.Do("EVAL", "return 3", "0")
	keepRunning(t, source, []string{"EVALSHA", strings.ToUpper(sha), "0"}, []string{"EVAL", "return 3", "0"},
		[]string{"EVAL", "not lua", "0"}, []string{"EVALSHA", strings.Repeat("0", 40), "0"})

	cache, err := Collect(t.Context(), connect(source), time.Hour)
	testkit.NoError(t, err)
	bodies := slices.Sorted(maps.Values(cache.Bodies))
	if !slices.Equal(bodies, []string{long, "return 2", "return 3"}) || cache.Unknown != 0 {
		t.Fatalf("found %.20q, and %d are unknown", bodies, cache.Unknown)
	}
	testkit.NoError(t, cache.Load(t.Context(), connect(target)))
	target.ExpectNumber("number_of_cached_scripts", 3)
	target.Expect(":2", "EVALSHA", sha, "0")
}

func TestUnusedScriptStaysUnknown(t *testing.T) {
	for name, rule := range map[string]string{"with MONITOR": "+@all", "without": "-@admin"} {
		source := harness.Valkey.OrSigrun().Start(t, "slowlog-log-slower-than -1")
		source.Do("SCRIPT", "LOAD", "return 1")
		source.Do("ACL", "SETUSER", "default", rule)
		limit := map[string]time.Duration{"+@all": time.Millisecond, "-@admin": time.Hour}[rule]
		cache, err := Collect(t.Context(), connect(source), limit)
		if len(cache.Bodies) != 0 || cache.Unknown != 1 || err != nil {
			t.Errorf("%s: %+v, %v; want one unknown script", name, cache, err)
		}
	}
}

func TestRedisGivesOnlyTheBodiesThatClientsSend(t *testing.T) {
	source := harness.Redis70.Start(t, "slowlog-log-slower-than 0")
	source.Do("EVAL", "return 1", "0")
	source.Do("EVALSHA", source.Do("SCRIPT", "LOAD", "return 2 --"+strings.Repeat("x", 500)).Text, "0")
	cache, err := Collect(t.Context(), connect(source), time.Millisecond)
	if len(cache.Bodies) != 1 || cache.Unknown != 1 || err != nil {
		t.Errorf("%+v, %v; want one script found and one unknown", cache, err)
	}
}

func TestLoadGoesOnAfterARefusal(t *testing.T) {
	cache := Cache{Bodies: map[string]string{"a": "not lua", "b": "return 1"}}
	target := harness.Sigrun.Start(t)
	if err := cache.Load(t.Context(), connect(target)); !remote.Refused(err) {
		t.Errorf("got %v, want a refusal", err)
	}
	target.ExpectNumber("number_of_cached_scripts", 1)
}
