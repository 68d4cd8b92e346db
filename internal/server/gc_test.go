package server

import (
	"runtime/debug"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/testkit"
)

// The sizes are in GiB, so that the limit never affects the test process.
func TestGoHeapFitsBesideTheData(t *testing.T) {
	const total, userLimit = 256 << 30, 200 << 30
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(userLimit))
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	gc := newCollector(nil, &memory.Limiter{})
	for _, c := range []struct{ data, live, least, most int64 }{
		{data: 110, live: 80, least: 100, most: 146}, // no room to double
		{data: 240, live: 40, least: 45, most: 60},   // no room at all, but the collector must still get pauses
		{data: 0, live: 1, least: 200, most: 200},    // the user's limit is lower
	} {
		gc.limiter.Measure = func() int64 { return (c.data + c.live) << 30 }
		gc.limiter.Configure(total, true)
		gc.pace(stats.Memory{Live: c.live << 30, Runtime: c.live << 30})
		if got := debug.SetMemoryLimit(-1) >> 30; got < c.least || got > c.most {
			t.Errorf("%+v: the limit is %d GiB, want %d to %d", c, got, c.least, c.most)
		}
	}
}

func TestIdlePagesAreReturnedOnlyForWhatDoesNotFit(t *testing.T) {
	ks, err := keyspace.New(keyspace.Options{Databases: 1, Clock: clock.Real})
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, ks.Close()) })
	heap := ks.NewHeap()
	heap.Free(heap.Alloc(20<<20, offheap.Transient), offheap.Transient)
	limiter := &memory.Limiter{Measure: ks.Space().Mapped}
	limiter.Release = newCollector(ks, limiter).release
	limiter.Configure(100<<20, true)
	if idle := ks.Space().Idle(); !limiter.Fits(1<<20) || idle < 16<<20 {
		t.Fatalf("with plenty of memory, %d bytes stay idle, want at least 16 MiB", idle)
	}
	if !limiter.Fits(88 << 20) {
		t.Errorf("88 MiB do not fit, and %d bytes stay idle", ks.Space().Idle())
	}
}

func TestReleasesBackOff(t *testing.T) {
	gc, now, calls := newCollector(nil, nil), clock.Mono(0), uint64(0)
	var cycles uint64
	for _, c := range []struct {
		name  string
		m     stats.Memory
		calls uint64 // commands between two checks
		want  int    // releases in a minute
	}{
		{"a small heap", stats.Memory{Live: 2 << 20, Runtime: 10 << 20}, 0, 0},
		{"after a burst", stats.Memory{Live: 9 << 20, Other: 5 << 20}, 0, 8},
		{"the server stays idle", stats.Memory{Live: 9 << 20, Other: 5 << 20}, 0, 0},
		{"the memory stays in use", stats.Memory{Live: 9 << 20, Other: 5 << 20}, 1, 1},
		{"a small burst in a busy server", stats.Memory{Live: 12 << 20, Other: 8 << 20}, 1000, 0},
		{"a large one", stats.Memory{Live: 50 << 20, Runtime: 100 << 20}, 1000, 3},
	} {
		releases := 0
		cycles++
		for range 600 {
			now = now.Add(samplePeriod)
			calls += c.calls
			c.m.GCCycles = cycles
			if gc.releaseIsDue(c.m, calls, now) {
				releases++
				cycles++
			}
		}
		if releases != c.want {
			t.Errorf("%s: %d releases, want %d", c.name, releases, c.want)
		}
	}
}
