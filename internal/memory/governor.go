package memory

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
)

// While memory is short, the governor finds out who causes that, and slows that cause down or drops it. Data has its
// own limit, and only data evicts data. Everything else that can grow borrows the room that the data leaves.

// Borrower is a use of memory that can grow without asking. Only the governor's goroutine calls its functions.
type Borrower struct {
	// Bytes returns the memory that the borrower holds now.
	Bytes func() int64
	// Spill, unless nil, starts moving that memory to the disk. It is called in every pass.
	Spill func()
	// Drop, unless nil, frees about that many bytes, or all that it can, and logs whom it has dropped.
	Drop func(bytes int64)
	// DrainsWithoutWrites says that the memory is a queue that shrinks by itself while writes wait.
	DrainsWithoutWrites bool

	bytes    int64      // the result of Bytes in this pass
	mark     int64      // bytes at blamedAt
	blamedAt clock.Mono // since when the borrower has been the largest without shrinking; 0 if it is not the largest
}

// Conditions is a set of bits that requests wait for. state.State implements it.
type Conditions[B ~uint32] interface {
	Any(bits B) bool
	Set(bits B, on bool)
	Refresh(bit B, holds func() bool)
	Changed()
}

// GovernorOptions are what a Governor needs.
type GovernorOptions[B ~uint32] struct {
	Limiter *Limiter
	State   Conditions[B]
	// The bits of State that make clients with unsent replies wait, all writes, and all requests.
	Short, Congested, Exhausted B

	Borrowers []*Borrower
	// CommandsRunning reports whether slow commands are running. Their memory is no borrower, since it is bounded and
	// goes away by itself.
	CommandsRunning func() bool
	// FreezeData limits the data to its present size, or lifts that limit.
	FreezeData func(frozen bool)
}

// Governor acts on shortages of memory.
type Governor[B ~uint32] struct {
	GovernorOptions[B]
	wake      event.Wakeup // memory has become short
	emergency event.Wakeup // Tightened was urgent
	wasShort  bool         // the last pass has left memory short
	freedBy   clock.Mono   // when the memory of the last victim should be back
	frozen    atomic.Bool  // the last argument of FreezeData

	exhaustedAt  clock.Atomic[clock.Mono] // when Tightened was last urgent
	wasExhausted atomic.Bool              // requests may be waiting for the end of an exhaustion
}

// NewGovernor returns a Governor, which does nothing until Run.
func NewGovernor[B ~uint32](o GovernorOptions[B]) *Governor[B] {
	return &Governor[B]{GovernorOptions: o, wake: event.NewWakeup(), emergency: event.NewWakeup()}
}

// Tightened implements Limiter.Tightened. The goroutine of Run may take a while to get a CPU, so the waits
// begin here. Until it has looked at an exhausted memory, writes wait, or all requests if that is urgent.
func (g *Governor[B]) Tightened(urgent bool) {
	g.State.Set(g.Short, true)
	if g.Limiter.Exhausted() {
		g.wasExhausted.Store(true)
		g.State.Set(g.Congested, true)
	}
	if urgent {
		g.exhaustedAt.Store(clock.Real.Mono())
		g.State.Set(g.Exhausted, true)
		g.emergency.Raise()
	}
	g.wake.Raise()
}

// Check measures the memory, which may have changed while nobody has polled the Limiter. Call it about ten times a
// second.
func (g *Governor[B]) Check() {
	g.Limiter.Refresh()
	if g.Limiter.Short() || g.frozen.Load() {
		g.wake.Raise()
	}
}

const (
	// passInterval is the least time between two passes, unless memory becomes exhausted.
	passInterval = 10 * time.Millisecond
	// restFactor bounds the CPU time of the passes, which may collect garbage, to a fifth of a core.
	restFactor = 4
)

// Run governs until ctx ends.
func (g *Governor[B]) Run(ctx context.Context) {
	defer g.State.Set(g.Short|g.Congested|g.Exhausted, false)
	for g.wasShort || g.wake.Wait(ctx) {
		began := clock.Real.Mono()
		g.pass(began)
		rest := clock.NewTimer(g.restAfter(clock.Real.Mono().Sub(began)))
		select {
		case <-ctx.Done():
			return
		case <-g.emergency:
		case <-rest.C:
		}
	}
}

// restAfter returns the time until the next pass, after one that took the given time.
func (g *Governor[B]) restAfter(took time.Duration) time.Duration {
	if g.State.Any(g.Exhausted) { // only a pass lets the requests go on
		return passInterval
	}
	return max(passInterval, restFactor*took)
}

// pass releases unused memory, and then makes the cause wait, drops it, or stops the data from growing.
func (g *Governor[B]) pass(now clock.Mono) {
	room, reserve := g.Limiter.Refresh(), g.Limiter.Reserve()
	becameShort := g.Limiter.Short() && !g.wasShort
	if becameShort || g.Limiter.Exhausted() { // a large Go heap makes more garbage between collections than fits
		g.Limiter.reclaim(reserve)
	}
	if g.frozen.Load() && room >= 2*reserve { // any earlier, and the data would make memory short again at once
		g.freeze(false)
	}
	var needed B
	if g.Limiter.Short() {
		needed = g.Short | g.relieve(now)
	}
	g.wasShort = g.Limiter.Short()
	if !g.wasShort {
		needed = 0
		g.blame(nil, now)
	}
	g.State.Set(needed, true)
	g.State.Set((g.Short|g.Congested)&^needed, false)
	g.State.Refresh(g.Exhausted, func() bool {
		// A victim that frees nothing must not stop the server for good.
		age := now.Sub(g.exhaustedAt.Load())
		grewDuringPass := age < 0
		return grewDuringPass || needed&g.Exhausted != 0 && age < GracePeriod
	})
	if g.wasShort && !g.Limiter.Exhausted() && g.wasExhausted.Swap(false) {
		g.State.Changed() // a replica's stream and the input of waiting clients may go on
	}
}

// relieve acts on a shortage, and returns the conditions that make requests wait until the next pass.
func (g *Governor[B]) relieve(now clock.Mono) B {
	for _, b := range g.Borrowers {
		if b.Spill != nil {
			b.Spill()
		}
		b.bytes = b.Bytes()
	}
	largest := g.largest(func(*Borrower) bool { return true })
	g.blame(largest, now)
	exhausted := g.Limiter.Exhausted()
	// A victim stops counting at once, but its memory is freed a moment later. The data is not to blame for that.
	if largest == nil && now >= g.freedBy {
		if !g.frozen.Load() && (exhausted || !g.CommandsRunning()) && g.missing() > 0 {
			g.freeze(true)
		}
		return 0
	}

	var victim *Borrower
	switch {
	case largest == nil:
	case largest.Drop != nil && now.Sub(largest.blamedAt) >= GracePeriod:
		victim = largest
	case exhausted && g.Limiter.Room() > -g.Limiter.Reserve()/2 && g.CommandsRunning():
		return g.Congested | g.Exhausted // commands may take nearly all the room, and end or are refused soon
	case exhausted:
		victim = g.largest(func(b *Borrower) bool { return !b.DrainsWithoutWrites })
	}
	dropped := victim != nil && g.drop(victim, now)
	switch {
	case exhausted && dropped:
		return g.Congested | g.Exhausted
	case exhausted, largest != nil && largest.DrainsWithoutWrites:
		return g.Congested
	}
	return 0
}

// largest returns the eligible borrower that holds the most, or nil if all that they hold is negligible.
func (g *Governor[B]) largest(eligible func(*Borrower) bool) *Borrower {
	candidates := slices.DeleteFunc(slices.Clone(g.Borrowers), func(b *Borrower) bool {
		return !eligible(b) || b.bytes < g.Limiter.negligible()
	})
	if len(candidates) == 0 {
		return nil
	}
	return slices.MaxFunc(candidates, func(a, b *Borrower) int { return int(a.bytes - b.bytes) })
}

// blame starts or continues the grace period of the largest borrower, which may be nil, and ends that of the others.
func (g *Governor[B]) blame(largest *Borrower, now clock.Mono) {
	for _, b := range g.Borrowers {
		switch {
		case b != largest:
			b.blamedAt = 0
		case b.blamedAt == 0 || b.bytes < b.mark-g.Limiter.negligible():
			b.blamedAt, b.mark = now, b.bytes
		}
	}
}

// missing returns by how many bytes memory is short once all unused memory has been released.
func (g *Governor[B]) missing() int64 { return -g.Limiter.Surplus() }

// drop drops enough of a borrower to end the shortage. It returns false if releasing unused memory has helped instead.
func (g *Governor[B]) drop(b *Borrower, now clock.Mono) bool {
	wasExhausted := g.Limiter.Exhausted()
	missing := g.missing()
	if missing <= 0 || g.Limiter.Exhausted() != wasExhausted {
		return false
	}
	b.Drop(missing + g.Limiter.negligible())
	b.blamedAt, g.freedBy = 0, now.Add(GracePeriod)
	return true
}

func (g *Governor[B]) freeze(frozen bool) {
	g.frozen.Store(frozen)
	g.FreezeData(frozen)
}
