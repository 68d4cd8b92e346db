package thread

import (
	"math"
	"testing"
	"time"

	"sigrun/internal/base/clock"
)

// simulate does a second of work in slices of 20 µs, on a machine on which each yield loses
// the given time. It returns how long that takes, and the share of slices that yield.
func simulate(lost time.Duration) (took time.Duration, yielding float64) {
	defer crowdedUntil.Store(0)
	const slices = 50_000
	var p Pacer
	var now clock.Mono
	var yields int64
	for range slices {
		now = now.Add(time.Second / slices)
		if now >= p.until {
			p.account(now, now.Add(lost))
			now = now.Add(lost)
			yields++
		}
	}
	return time.Duration(now), float64(yields) / slices
}

func TestPacerYieldsToALoop(t *testing.T) {
	if _, yielding := simulate(50 * time.Microsecond); yielding != 1 {
		t.Errorf("%.2f of the slices yield, want all", yielding)
	}
}

func TestPacerKeepsAMinimumPace(t *testing.T) {
	for lost := time.Microsecond; lost < 30*time.Millisecond; lost += lost / 4 {
		limit := 4100 * time.Millisecond
		if lost > time.Millisecond { // beside busy processes
			limit = 1150 * time.Millisecond
		}
		if took, _ := simulate(lost); took > limit {
			t.Errorf("1s of work takes %v if each yield loses %v, want at most %v", took, lost, limit)
		}
	}
}

func TestPacerLeavesTheLowThread(t *testing.T) {
	for name, insist := range map[string]func(*Pacer){
		"hurried": (*Pacer).UseShortTimeSlices,
		"starved": func(p *Pacer) { p.until = math.MaxInt64 },
	} {
		var p Pacer
		steps := 0
		var step func() bool
		step = func() bool {
			steps++
			if p.low != (steps == 1) {
				t.Errorf("%s: step %d has low priority: %v, want %v", name, steps, p.low, steps == 1)
			}
			if steps == 1 {
				insist(&p)
				p.Run(step)
				return true
			}
			return false
		}
		p.Run(step)
		if steps != 3 {
			t.Errorf("%s: %d steps, want 3", name, steps)
		}
	}
}
