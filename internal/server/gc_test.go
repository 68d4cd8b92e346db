package server

import (
	"runtime/debug"
	"testing"

	"sigrun/internal/sys/ledger"
	"sigrun/internal/telemetry/stats"
)

// The sizes are in GiB, so that the limit never affects the test process.
func TestGoHeapFitsBesideTheData(t *testing.T) {
	const total, userLimit = 256 << 30, 200 << 30
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(userLimit))
	var tuner gcTuner
	for _, c := range []struct{ data, live, least, most int64 }{
		{data: 110, live: 80, least: 100, most: 146}, // no room to double
		{data: 240, live: 40, least: 45, most: 60},   // no room at all, but the collector must still get pauses
		{data: 0, live: 1, least: 200, most: 200},    // the user's limit is lower
	} {
		tuner.fit(stats.Memory{Mapped: c.data << 30, Live: c.live << 30}, total)
		if got := debug.SetMemoryLimit(-1) >> 30; got < c.least || got > c.most {
			t.Errorf("%+v: the limit is %d GiB", c, got)
		}
	}
}

func TestGoLimitLeavesRoomBesideStacks(t *testing.T) {
	m := stats.Memory{Mapped: 150 << 20, Live: 60 << 20}
	const overhead = 32 << 20
	if room := ledger.GoLimit(256<<20, m.Mapped, m.Live, overhead) - m.Live - overhead; room < m.Live/5 {
		t.Errorf("only %d MiB are left for garbage, so Go would collect without pause", room>>20)
	}
}
