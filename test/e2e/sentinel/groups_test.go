package sentinel

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/net/client"
)

var mixes = []struct {
	name      string
	servers   Make
	sentinels [3]Make
	planned   string // the option with which the first Sentinel loses no write
	always    bool   // every test run has it
}{
	{"Valkey over Sigrun", Sigrun, [3]Make{Valkey, Valkey, Valkey}, "COORDINATED", false},
	{"Sigrun over Valkey", Valkey, [3]Make{Sigrun, Sigrun, Sigrun}, "", true},
	{"Sigrun and Valkey over Sigrun", Sigrun, [3]Make{Sigrun, Sigrun, Valkey}, "", true},
	{"Sigrun over Sigrun", Sigrun, [3]Make{Sigrun, Sigrun, Sigrun}, "", false},
	{"all three over Redis", Redis, [3]Make{Sigrun, Valkey, Redis}, "", false},
	{"all three over Sigrun", Sigrun, [3]Make{Valkey, Sigrun, Redis}, "COORDINATED", false},
	{"Redis over Sigrun", Sigrun, [3]Make{Redis, Redis, Redis}, noHandover, false},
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

func startWriter(t *testing.T, key string, servers ...*Process) *writer {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	w := &writer{stop: func() { cancel(); running.Wait() }}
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
	await(t, "more writes", func() bool { return w.acknowledged.Load() > before+10 })
}

// check needs a stopped writer. It waits, because after a stall the server may be syncing
// with yet another primary.
func (w *writer) check(t *testing.T, primary *Process) {
	t.Helper()
	await(t, "all acknowledged writes on the primary", func() bool {
		got, _ := strconv.ParseInt(primary.Ask("GET counter").Text, 10, 64)
		return got >= w.acknowledged.Load()
	})
}

func failOverUnderWrites(t *testing.T, f *Fleet, option string) *writer {
	w := startWriter(t, "counter", f.servers...)
	w.awaitMore(t)
	primary := f.Failover(option)
	w.awaitMore(t)
	w.stop()
	w.check(t, primary)
	return w
}

func TestPlannedFailoverAndCrash(t *testing.T) {
	t.Parallel()
	for _, mix := range mixes {
		if !mix.always {
			continue
		}
		t.Run(mix.name, func(t *testing.T) {
			t.Parallel()
			f := Start(t, mix.servers, mix.sentinels)
			f.tellAll(rareHellos)
			w := failOverUnderWrites(t, f, mix.planned)
			f.tellAll("SENTINEL DEBUG publish-period 1000")
			w.check(t, f.KillPrimary())
		})
	}
}
