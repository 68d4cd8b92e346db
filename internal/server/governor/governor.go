// Package governor keeps the server within its container. While memory is short (see package memory), it finds out
// who causes that, and slows that cause down or drops it.
//
// Data has its own limit, and only data evicts data. Everything else that can grow is a [Borrower] of the room that the
// data leaves, and has no limit of its own. The governor takes these steps, from the least harmful to the most:
//
//  1. Unused memory goes back to the kernel, and the stream for a lagging replica moves to the disk.
//  2. The cause waits. Clients with unsent replies run no commands. If the largest borrower is a queue of writes, such
//     as that of the AOF, writes wait until it has drained. If memory is exhausted, all requests wait for step 3.
//  3. The largest borrower is dropped, if it has not shrunk for a second, or if memory is exhausted.
//  4. If no borrower is to blame, the data stops growing, and maxmemory-policy applies at its present size.
//
// Whatever needs much memory at once asks the memory.Limiter first, and is refused if there is no room.
package governor

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory"
)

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

// Options are what a Governor needs.
type Options struct {
	Limiter   *memory.Limiter
	State     *state.State
	Borrowers []*Borrower
	// CommandsRunning reports whether slow commands are running. Their memory is no borrower, since it is bounded and
	// goes away by itself.
	CommandsRunning func() bool
	// FreezeData limits the data to its present size, or lifts that limit.
	FreezeData func(frozen bool)
}

// Governor acts on shortages of memory.
type Governor struct {
	Options
	wake      event.Wakeup // memory has become short
	emergency event.Wakeup // Tightened was urgent
	wasShort  bool         // the last pass has left memory short
	freedBy   clock.Mono   // when the memory of the last victim should be back
	frozen    atomic.Bool  // the last argument of FreezeData

	exhaustedAt  clock.Atomic[clock.Mono] // when Tightened was last urgent
	wasExhausted atomic.Bool              // requests may be waiting for the end of an exhaustion
}

// New returns a Governor, which does nothing until Run.
func New(o Options) *Governor {
	return &Governor{Options: o, wake: event.NewWakeup(), emergency: event.NewWakeup()}
}

// Tightened implements memory.Limiter.Tightened. The goroutine of Run may take a while to get a CPU, so the waits
// begin here. Until it has looked at an exhausted memory, writes wait, or all requests if that is urgent.
func (g *Governor) Tightened(urgent bool) {
	g.State.Set(state.MemoryShort, true)
	if g.Limiter.Exhausted() {
		g.wasExhausted.Store(true)
		g.State.Set(state.Congested, true)
	}
	if urgent {
		g.exhaustedAt.Store(clock.Real.Mono())
		g.State.Set(state.Exhausted, true)
		g.emergency.Raise()
	}
	g.wake.Raise()
}

// Check measures the memory, which may have changed while nobody has polled the Limiter. Call it about ten times a
// second.
func (g *Governor) Check() {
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
func (g *Governor) Run(ctx context.Context) {
	defer g.State.Set(state.MemoryShort|state.Congested|state.Exhausted, false)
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
func (g *Governor) restAfter(took time.Duration) time.Duration {
	if g.State.Any(state.Exhausted) { // only a pass lets the requests go on
		return passInterval
	}
	return max(passInterval, restFactor*took)
}

// pass takes the steps of the package comment once.
func (g *Governor) pass(now clock.Mono) {
	room, reserve := g.Limiter.Refresh(), g.Limiter.Reserve()
	becameShort := g.Limiter.Short() && !g.wasShort
	if becameShort || g.Limiter.Exhausted() { // a large Go heap makes more garbage between collections than fits
		g.Limiter.Reclaim(reserve)
	}
	if g.frozen.Load() && room >= 2*reserve { // any earlier, and the data would make memory short again at once
		g.freeze(false)
	}
	var needed state.Bits
	if g.Limiter.Short() {
		needed = state.MemoryShort | g.relieve(now)
	}
	g.wasShort = g.Limiter.Short()
	if !g.wasShort {
		needed = 0
		g.blame(nil, now)
	}
	g.State.Set(needed, true)
	g.State.Set((state.MemoryShort|state.Congested)&^needed, false)
	g.State.Refresh(state.Exhausted, func() bool {
		// A victim that frees nothing must not stop the server for good.
		age := now.Sub(g.exhaustedAt.Load())
		grewDuringPass := age < 0
		return grewDuringPass || needed&state.Exhausted != 0 && age < memory.GracePeriod
	})
	if g.wasShort && !g.Limiter.Exhausted() && g.wasExhausted.Swap(false) {
		g.State.Changed() // a replica's stream and the input of waiting clients may go on
	}
}

// relieve acts on a shortage, and returns the conditions that make requests wait until the next pass.
func (g *Governor) relieve(now clock.Mono) state.Bits {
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
	case largest.Drop != nil && now.Sub(largest.blamedAt) >= memory.GracePeriod:
		victim = largest
	case exhausted:
		victim = g.largest(func(b *Borrower) bool { return !b.DrainsWithoutWrites })
	}
	dropped := victim != nil && g.drop(victim, now)
	switch {
	case exhausted && dropped:
		return state.Congested | state.Exhausted
	case exhausted, largest != nil && largest.DrainsWithoutWrites:
		return state.Congested
	}
	return 0
}

// largest returns the eligible borrower that holds the most, or nil if all that they hold is negligible.
func (g *Governor) largest(eligible func(*Borrower) bool) *Borrower {
	candidates := slices.DeleteFunc(slices.Clone(g.Borrowers), func(b *Borrower) bool {
		return !eligible(b) || b.bytes < g.Limiter.Negligible()
	})
	if len(candidates) == 0 {
		return nil
	}
	return slices.MaxFunc(candidates, func(a, b *Borrower) int { return int(a.bytes - b.bytes) })
}

// blame starts or continues the grace period of the largest borrower, which may be nil, and ends that of the others.
func (g *Governor) blame(largest *Borrower, now clock.Mono) {
	for _, b := range g.Borrowers {
		switch {
		case b != largest:
			b.blamedAt = 0
		case b.blamedAt == 0 || b.bytes < b.mark-g.Limiter.Negligible():
			b.blamedAt, b.mark = now, b.bytes
		}
	}
}

// missing returns by how many bytes memory is short once all unused memory has been released.
func (g *Governor) missing() int64 {
	reserve := g.Limiter.Reserve()
	return reserve - g.Limiter.Reclaim(reserve)
}

// drop drops enough of a borrower to end the shortage. It returns false if releasing unused memory has helped instead.
func (g *Governor) drop(b *Borrower, now clock.Mono) bool {
	wasExhausted := g.Limiter.Exhausted()
	missing := g.missing()
	if missing <= 0 || g.Limiter.Exhausted() != wasExhausted {
		return false
	}
	b.Drop(missing + g.Limiter.Negligible())
	b.blamedAt, g.freedBy = 0, now.Add(memory.GracePeriod)
	return true
}

func (g *Governor) freeze(frozen bool) {
	g.frozen.Store(frozen)
	g.FreezeData(frozen)
}
