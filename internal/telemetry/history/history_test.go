package history

import (
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestPercentilesAreWithinAnEighth(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nanos := rapid.SliceOfN(rapid.Uint64Range(256, 60e9), 1, 300).Draw(t, "nanos")
		var d Durations
		for _, n := range nanos {
			d.Record(n, 3)
		}
		slices.Sort(nanos)
		for _, p := range []int{50, 99} {
			want := float64(nanos[(p*len(nanos)+99)/100-1]) / 1000
			if got := d.Percentile(float64(p)); math.Abs(got-want) > want*0.1251 {
				t.Fatalf("p%d is %v, want %v", p, got, want)
			}
		}
	})
}

const day = 24 * 60 * 60

// record adds the seconds from 1 to end. In second s, there are s reads and s clients. Each minute begins with one call
// of each of 20 commands, where command i takes i+1 milliseconds.
func record(h *History, end int64) {
	var a Activity
	for s := int64(1); s <= end; s++ {
		a.Reset()
		a.Values[Reads], a.Values[Clients] = float64(s), float64(s)
		for id := 0; id < 20 && s%60 == 1; id++ {
			*a.Command(id) = CommandActivity{Calls: 1, Nanos: uint64(id+1) * 1e6}
			a.Command(id).Durations.Record(uint64(id+1)*1e6, 1)
		}
		h.Record(s, time.Second, &a)
	}
}

func TestADayByTheMinuteAndTenMinutesByTheSecond(t *testing.T) {
	const now = day + 3600 + 30
	var h History
	record(&h, now)
	if s := h.Samples(Window{now - 600, now}); len(s) != 600 || s[0].Values[Reads] != now-599 || s[599].Time != now {
		t.Errorf("ten minutes have %d samples from %v, want the last 600 seconds", len(s), s[0])
	}
	all := h.Samples(Window{0, now})
	first, open := all[0], all[len(all)-1]
	if len(all) != 1441 || first.Time != 3660 || first.Values[Reads] != 3630.5 || first.Values[Clients] != 3660 {
		t.Errorf("%d samples from %v, want 1441 from time 3660, 3630.5 reads, 3660 clients", len(all), first)
	}
	if open.Time != now || open.Values[Reads] != now-14.5 {
		t.Errorf("last half minute = %v, want time %v and %v reads", open, now, now-14.5)
	}
	uses := h.Commands(Window{7200, 7200 + 600})
	top := uses[0]
	if len(uses) != KeptCommands || top.ID != 19 || top.Calls != 10 ||
		top.Micros != 200e3 || math.Abs(top.P99-20e3) > 2500 {
		t.Errorf("%d commands, first %+v, want %d, first ID 19, 10 calls, 200 ms, p99 20 ms",
			len(uses), top, KeptCommands)
	}
}

func TestRatesCountTheWholeOfALongInterval(t *testing.T) {
	var h History
	h.Record(100, 4*time.Second, &Activity{Values: [Metrics]float64{Writes: 10, Keys: 10}})
	if v := h.Samples(Window{0, 100})[0].Values; v[Writes] != 2.5 || v[Keys] != 10 || !math.IsNaN(float64(v[P99])) {
		t.Errorf("got %v, want Writes 2.5, Keys 10, P99 NaN", v)
	}
}

func TestFrequentEventsKeepRareOnes(t *testing.T) {
	var e Events
	e.Add(1, Role, "became a primary")
	for i := range 1000 {
		e.Add(int64(2+i), Save, "")
	}
	if all := e.In(Window{0, 1000}); len(all) != keptEvents || all[0].Kind != Role || all[len(all)-1].Time != 1000 {
		t.Errorf("%d events from %v, want %d, from the role event to time 1000", len(all), all[0], keptEvents)
	}
}

func TestFullHistoryTakesUnderOneMegabyte(t *testing.T) {
	live := func() uint64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc
	}
	before, h := live(), new(History)
	record(h, day+60)
	for _, kind := range []Kind{Save, AOFRewrite, FullSync, Role, ConfigSet, ConfigRewrite, ACLChange, ACLSave, Flush} {
		for range 2 * keptEvents {
			h.Events.Add(1, kind, strings.Repeat("x", 1000))
		}
	}
	if taken := live() - before; taken > 1<<20 {
		t.Errorf("a full history takes %d bytes, want at most 1 MB", taken)
	}
	runtime.KeepAlive(h)
}
