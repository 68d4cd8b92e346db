package stages

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/bench/host"
	"sigrun/bench/rig"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/thread"
	"sigrun/test/harness"
)

// This file has the stages that no thread owns. Each loop passes through them, under a lock or at a shared cache line.

// Feed measures appending the effect of a SET.
func Feed(l Load) Cost {
	f := feed.New(0)
	f.SetBacklog(10 << 20) // the default of repl-backlog-size
	args := [][]byte{[]byte("SET"), []byte(key(0)), []byte(value)}
	return l.shared(func(loop int) func() {
		unit := &new(padded[feed.Unit]).value
		unit.Loop = loop
		return func() {
			unit.Extend(0, 1).Add(nil, args...)
			f.AppendUnit(unit)
		}
	})
}

// Hub measures a keyspace event that one subscriber of a pattern gets.
func Hub(l Load) Cost { return l.events("__keyevent@0__:*") }

// HubUnheard measures the same event if the pattern does not match it.
func HubUnheard(l Load) Cost { return l.events("news.*") }

func (l Load) events(pattern string) Cost {
	const subscribersLoop = Loops - 1
	hub := pubsub.New(Loops, func(int) {})
	hub.NewClient(subscribersLoop, nil).Subscribe(pubsub.Pattern, []byte(pattern))
	channel, message := []byte("__keyevent@0__:set"), []byte(key(0))
	return l.shared(func(loop int) func() {
		p, sent := hub.NewPublisher(loop), &new(padded[int]).value
		var taken pubsub.Batch
		return func() {
			p.Postpone(false)
			p.Notify(channel, message)
			if p.EndPostponing() {
				p.SendPostponed()
			}
			*sent++
			if *sent%tickWrites == 0 { // the machine has no core to spare for the subscriber's loop
				hub.Box(subscribersLoop).Take(&taken)
			}
		}
	})
}

// padded keeps a value off the cache lines of others.
type padded[T any] struct {
	_     [128]byte
	value T
	_     [128]byte
}

// shared measures the steps that newStep returns for two loops, beside an atomic addition to one counter.
func (l Load) shared(newStep func(loop int) func()) Cost {
	if len(l.Cores) < 2 {
		rig.NotRun("it needs two cores")
	}
	var counter padded[atomic.Uint64]
	add := func() { counter.value.Add(1) }
	return Cost{Stage: l.serialPart([2]func(){newStep(0), newStep(1)}), Plain: l.serialPart([2]func(){add, add})}
}

// serialPart returns the nanoseconds of a step that steps on other cores cannot overlap. It takes the greater of two
// estimates:
//
//   - Two cores step as fast as they can. If the second gains little, that shows the time under a lock. But one core
//     often makes many steps in a row and keeps the cache lines meanwhile, which a loop with other work does not.
//   - They take turns, so that each step has to fetch the shared lines. What that adds to a step is serial.
func (l Load) serialPart(steps [2]func()) float64 {
	nothing := [2]func(){func() {}, func() {}}
	alone := quietNanos(l.Count, steps[0])
	serial := max(l.inTurns(steps)-l.inTurns(nothing)-alone, leastNanos)
	if racing := l.racing(steps); racing > alone*2/3 {
		serial = max(serial, racing)
	}
	return serial
}

// leastNanos is the least serial time that the noise of these estimates lets one claim.
const leastNanos = 10

// stretch is how many steps are timed together. Most stretches end before anything takes their cores away.
const stretch = 512

// racing returns the time per step of either core, in the median of the stretches in which both have run.
func (l Load) racing(steps [2]func()) float64 {
	const report = stretch / 16
	var others padded[atomic.Int64]
	var stop padded[atomic.Bool]
	nanos := []float64{0}
	l.onTwoCores(func() {
		defer stop.value.Store(true)
		for range l.Count/stretch + 1 {
			before := others.value.Load()
			took := timed(func() { repeat(stretch, steps[0]) })
			if n := others.value.Load() - before; n >= stretch/4 {
				nanos = append(nanos, float64(took)/float64(stretch+n))
			}
		}
	}, func() {
		for !stop.value.Load() {
			repeat(report, steps[1])
			others.value.Add(report)
		}
	})
	return rig.Median(nanos)
}

// inTurns returns the time per step if two cores step alternately, including the passing of the turn.
func (l Load) inTurns(steps [2]func()) (nanos float64) {
	const patience = 100_000 // after that many looks, the other thread has lost its core
	var turn padded[atomic.Int64]
	inTurn := func(core int64) func() {
		return func() {
			for looks := 0; turn.value.Load()%2 != core; looks++ {
				if looks > patience {
					thread.Yield()
				}
			}
			steps[core]()
			turn.value.Add(1)
		}
	}
	l.onTwoCores(func() { nanos = quietNanos(l.Count, inTurn(0)) / 2 }, func() { quietNanos(l.Count, inTurn(1)) })
	return nanos
}

// onTwoCores calls two functions at once, each on a core of its own.
func (l Load) onTwoCores(first, second func()) {
	var ready, running sync.WaitGroup
	var errs [2]error
	ready.Add(2)
	for i, f := range []func(){first, second} {
		running.Go(func() {
			errs[i] = host.PinGoroutine(l.Cores[i])
			ready.Done()
			ready.Wait()
			f()
		})
	}
	running.Wait()
	harness.Must(errors.Join(errs[:]...))
}

// quietNanos makes about n steps, and returns the time per step in the lower quartile of the stretches.
func quietNanos(n int, step func()) float64 {
	nanos := make([]float64, n/stretch+1)
	for i := range nanos {
		nanos[i] = float64(timed(func() { repeat(stretch, step) })) / stretch
	}
	slices.Sort(nanos)
	return nanos[len(nanos)/4]
}

func repeat(n int, step func()) {
	for range n {
		step()
	}
}
