package thread

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

// Pacer lets background work give way to the event loops without starving.
//
// A thread that yields or has a low priority gives way to every busy process of its
// scheduling group, and then hardly runs. So a Pacer keeps an account: work earns credit, and
// the time lost by yielding uses it up. When the credit is gone the work insists on its fair
// share for a while: it runs at normal priority and does not yield.
//
// The zero value is ready. Only UseShortTimeSlices may be called concurrently with other methods.
type Pacer struct {
	hurried atomic.Bool
	low     bool // the work is on a thread of low priority

	resumed clock.Mono    // when the last yield returned
	debt    time.Duration // time lost to yields and not yet offset by work
	until   clock.Mono    // the work does not yield before this time
	spell   time.Duration // length of the last period without yielding
}

const (
	// lostPerWorked sets the minimum pace: a quarter of a core.
	lostPerWorked = 3
	// maxDebt is how much time the work may lose before it stops yielding. It exceeds one time slice, so a process that
	// runs only briefly does not trigger that.
	maxDebt = 8 * time.Millisecond
	// The first period without yielding is short, because the contention may end at once. Periods in close succession
	// grow, because each attempt to yield loses a time slice.
	firstSpell  = 20 * time.Millisecond
	spellGrowth = 8
	maxSpell    = time.Second
)

// UseShortTimeSlices stops all yielding for good. Call it when something waits for the work.
func (p *Pacer) UseShortTimeSlices() { p.hurried.Store(true) }

// MayYield reports whether the work can afford to let others go first now.
func (p *Pacer) MayYield() bool {
	if clock.InBubble() { // fake time would not show that the work starves
		return false
	}
	return !p.hurried.Load() && clock.Real.Mono() >= p.until
}

// Yield lets other threads have the core if the work can afford it. Call it after each
// slice of some ten microseconds, with no lock held.
func (p *Pacer) Yield() {
	if p.MayYield() {
		began := clock.Real.Mono()
		Yield()
		p.account(began, clock.Real.Mono())
	}
}

// account books a yield that lasted from began to now.
func (p *Pacer) account(began, now clock.Mono) {
	worked := began.Sub(max(p.resumed, p.until))
	p.debt = now.Add(max(p.debt-lostPerWorked*worked, 0)).Sub(began)
	p.resumed = now
	if p.debt <= maxDebt {
		return
	}
	if began.Sub(p.until) > firstSpell {
		p.spell = 0
	}
	p.spell = min(max(p.spell*spellGrowth, firstSpell), maxSpell)
	p.until, p.debt = now.Add(p.spell), maxDebt*3/4
	noteCrowded(now)
}

// Run calls step until it returns false, and yields in between. The steps run one after the
// other, at low priority while the work gives way. A thread cannot get its priority back, so
// they may run on different goroutines. A step may call Run.
func (p *Pacer) Run(step func() (more bool)) {
	more := true
	steps := func() {
		for more && p.MayYield() == p.low {
			more = step()
			p.Yield()
		}
	}
	for steps(); more; steps() {
		p.low = !p.low
		elsewhere(func() {
			if p.low {
				lowerPriority(niceLow)
			}
			steps()
		})
		p.low = !p.low
	}
}

// elsewhere calls f on a new goroutine and waits for it.
func elsewhere(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	<-done
}

// crowdedUntil is the monotonic time until which RunAtLowPriority and RunAtLowestPriority use normal
// priority, because a thread has starved. Unlike a Pacer, they cannot change priority halfway through.
var crowdedUntil clock.Atomic[clock.Mono]

func noteCrowded(now clock.Mono) { crowdedUntil.Store(now.Add(2 * maxSpell)) }

// RunAtLowPriority calls f at low priority, unless such threads have starved lately, and waits for it.
func RunAtLowPriority(f func()) { runWithNice(niceLow, f) }

// RunAtLowestPriority calls f at the lowest priority, unless threads have starved lately, and waits for it. f should
// compute for a millisecond or two and wait for no device. If it takes much longer, it counts as starved.
func RunAtLowestPriority(f func()) {
	began := clock.Real.Mono()
	runWithNice(niceLowest, f)
	if now := clock.Real.Mono(); now.Sub(began) > firstSpell {
		noteCrowded(now)
	}
}

func runWithNice(niceness int, f func()) {
	if clock.Real.Mono() < crowdedUntil.Load() {
		f()
		return
	}
	elsewhere(func() {
		lowerPriority(niceness)
		f()
	})
}
