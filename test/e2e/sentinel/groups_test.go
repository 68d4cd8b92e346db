package sentinel

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/test/harness"
)

// mix is three machines, each with a server and a Sentinel.
type mix struct {
	name      string
	servers   harness.Kind
	sentinels []harness.Kind
	planned   string // the option with which the first Sentinel loses no write
	always    bool   // run even without `make test-exhaustive`
}

var mixes = []mix{
	{"Valkey over Sigrun", sigrun, []harness.Kind{valkey, valkey, valkey}, "COORDINATED", false},
	{"Sigrun over Valkey", valkey, []harness.Kind{sigrun, sigrun, sigrun}, "", true},
	{"Sigrun and Valkey over Sigrun", sigrun, []harness.Kind{sigrun, sigrun, valkey}, "", true},
	{"Sigrun over Sigrun", sigrun, []harness.Kind{sigrun, sigrun, sigrun}, "", true},
	{"all three over Redis", redis, []harness.Kind{sigrun, valkey, redis}, "", false},
	{"all three over Sigrun", sigrun, []harness.Kind{valkey, sigrun, redis}, "COORDINATED", false},
	{"Redis over Sigrun", sigrun, []harness.Kind{redis, redis, redis}, noHandover, false},
}

const noHandover = "none"

// rareHellos gives a stalled leader time. After four periods, the other Sentinels take the
// replica that it promotes for a stray one.
const rareHellos = "SENTINEL DEBUG publish-period 10000"

// writer increments a counter on every server that lets it.
type writer struct {
	acknowledged atomic.Int64
	stop         func()
}

func startWriter(t *testing.T, key string, servers ...*harness.Node) *writer {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	w := &writer{stop: func() {
		cancel()
		running.Wait()
	}}
	t.Cleanup(w.stop)
	for _, s := range servers {
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				w.writeUntilRefused(ctx, s.Addr, key)
			}
		})
	}
	return w
}

func (w *writer) writeUntilRefused(ctx context.Context, addr, key string) {
	c, err := client.Endpoint{Addr: addr}.Connect(ctx)
	if err != nil {
		return
	}
	defer c.Close()
	defer context.AfterFunc(ctx, c.Close)()
	for ; ; time.Sleep(2 * time.Millisecond) {
		if _, err := c.Do("INCR", key); err != nil {
			return
		}
		w.acknowledged.Add(1)
	}
}

func (w *writer) awaitMore(t *testing.T) {
	t.Helper()
	before := w.acknowledged.Load()
	harness.Await(t, "more writes", func() bool { return w.acknowledged.Load() > before+10 })
}

// check needs a stopped writer. It waits, because after a stall the server may be syncing
// with yet another primary.
func (w *writer) check(t *testing.T, primary *harness.Node) {
	t.Helper()
	harness.Await(t, "all acknowledged writes on the primary", func() bool {
		return primary.Ask("GET counter").Int() >= w.acknowledged.Load()
	})
}

func failOverUnderWrites(t *testing.T, g *harness.SentinelGroup, option string) *writer {
	w := startWriter(t, "counter", g.Servers...)
	w.awaitMore(t)
	primary := g.FailOver(option)
	w.awaitMore(t)
	w.stop()
	w.check(t, primary)
	return w
}

func TestInteropPlannedFailoverAndCrash(t *testing.T) {
	t.Parallel()
	for _, mix := range mixes {
		if !mix.always {
			continue
		}
		t.Run(mix.name, func(t *testing.T) {
			t.Parallel()
			servers := slices.Repeat([]harness.Kind{mix.servers}, len(mix.sentinels))
			g := harness.StartSentinelGroup(t, servers, mix.sentinels)
			g.TellAll(rareHellos)
			w := failOverUnderWrites(t, g, mix.planned)
			g.TellAll("SENTINEL DEBUG publish-period 1000")
			w.check(t, g.KillPrimary())
		})
	}
}
