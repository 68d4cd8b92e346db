package forecast

import (
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/eviction"
)

type sized int

func (s sized) Size() int             { return int(s) }
func (sized) Expiry() clock.UnixMilli { return -1 }

// small holds 800 keys of 1,000 bytes, so all its keys are sampled.
var small = Cache{Policy: eviction.AllKeysAdaptive, Limit: 800_000}

// miss has the real cache miss and store the keys from 0 to n-1.
func miss(f *Forecast, n uint64, size sized) {
	var clock eviction.Clock
	for i := range n {
		a := &Access{ID: IDOf(i<<14, 1), Clock: &clock}
		f.Read(a, true)
		a.Value = size
		f.Write(a)
	}
	f.Count(0, float64(n), 0)
}

func TestLifeOfAForecast(t *testing.T) {
	const none = -1
	var f Forecast
	expect := func(when string, want float64) {
		got, ok := f.HitRatio(Double)
		if !ok {
			got = none
		}
		if got != want {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	f.Follow(small)
	miss(&f, 1500, 1000)
	miss(&f, 1500, 1000)
	expect("while warming up", none)
	miss(&f, 1500, 1000)
	miss(&f, 1500, 1000)
	expect("after four passes", 0.75)

	f.ResetCounts()
	f.Flush(0)
	miss(&f, 1500, 1000)
	expect("after a flush of another database", 1)
	f.Flush(1)
	miss(&f, 1500, 1000)
	expect("after a flush", 0.5)

	f.Follow(Cache{Policy: small.Policy, Limit: small.Limit + 1000})
	expect("with nearly the same limit", 0.5)
	f.Follow(Cache{Policy: small.Policy, Limit: 2 * small.Limit})
	expect("with another limit", none)
	f.Follow(Cache{})
	miss(&f, 9000, 1000)
	expect("without a limit", none)
}

func TestMemoryIsBounded(t *testing.T) {
	var f Forecast
	f.Follow(small)
	miss(&f, 50_000, 1)
	if n := len(f.stripes[0].entries); n > 2*maxMembers {
		t.Errorf("a stripe has %d keys, want at most %d", n, 2*maxMembers)
	}
}
