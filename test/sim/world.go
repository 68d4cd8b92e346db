// Package sim is a deterministic world for distributed protocols: hosts with clocks and
// disks, and a network between them. Everything runs on one goroutine in simulated time,
// and one seed decides every random choice. A seed therefore repeats a run exactly, as
// long as the code under test reads no real clock and never ranges over a map.
//
// The world knows no protocol. Each package beneath it brings servers, faults and invariants.
package sim

import (
	"container/heap"
	"fmt"
	"io"
	"runtime/debug"
	"time"

	"sigrun/internal/base/rng"
)

// Invariant names a property that must always hold.
type Invariant string

// NoPanic is the invariant that every simulation has.
const NoPanic Invariant = "nothing panics"

// Violation is the end of a run that broke an invariant.
type Violation struct {
	Invariant Invariant
	At        time.Duration
	Detail    string
}

// String describes v for a test's log.
func (v *Violation) String() string {
	return fmt.Sprintf("at %v, %q is violated: %s", v.At, v.Invariant, v.Detail)
}

// World is one run. It is not safe for concurrent use.
type World struct {
	Rand *rng.Source

	now       time.Duration
	events    queue
	scheduled uint64
	trace     io.Writer
}

// Run plays scenario in a new world, and returns its first violation or nil. trace gets
// the lines of Logf unless it is nil.
func Run(seed uint64, trace io.Writer, scenario func(w *World)) (v *Violation) {
	w := &World{Rand: rng.New(seed), trace: trace}
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *Violation:
			v = r
		default:
			v = &Violation{NoPanic, w.now, fmt.Sprintf("%v\n%s", r, debug.Stack())}
		}
	}()
	scenario(w)
	return nil
}

// Failf ends the run. It does not return.
func (w *World) Failf(broken Invariant, format string, args ...any) {
	panic(&Violation{broken, w.now, fmt.Sprintf(format, args...)})
}

// Logf adds a line to the trace.
func (w *World) Logf(format string, args ...any) {
	if w.trace != nil {
		fmt.Fprintf(w.trace, "%9.4f %s\n", w.now.Seconds(), fmt.Sprintf(format, args...))
	}
}

// Now is the true time since the run began. Servers read Host.Now instead.
func (w *World) Now() time.Duration { return w.now }

// After schedules f. Events of the same moment run in the order in which they were scheduled.
func (w *World) After(d time.Duration, f func()) {
	w.scheduled++
	heap.Push(&w.events, &event{at: w.now + max(d, 0), order: w.scheduled, run: f})
}

// Advance runs the events of the next d. An event must not call it.
func (w *World) Advance(d time.Duration) {
	end := w.now + d
	for len(w.events) > 0 && w.events[0].at <= end {
		e := heap.Pop(&w.events).(*event)
		w.now = e.at
		e.run()
	}
	w.now = end
}

// Intn returns a number from 0 to n-1.
func (w *World) Intn(n int) int { return int(w.Rand.Uint64() % uint64(n)) }

// OneIn returns true once in n calls, on average.
func (w *World) OneIn(n int) bool { return w.Intn(n) == 0 }

// UpTo returns a positive duration of at most limit. Short ones are more likely, so that
// both close races and long waits occur.
func (w *World) UpTo(limit time.Duration) time.Duration {
	return 1 + time.Duration(w.Rand.Uint64()%uint64(limit))>>w.Intn(6)
}

// Pick returns one of the choices.
func Pick[T any](w *World, choices ...T) T { return choices[w.Intn(len(choices))] }

type event struct {
	at    time.Duration
	order uint64
	run   func()
}

// queue implements heap.Interface.
type queue []*event

func (q queue) Len() int      { return len(q) }
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(e any)   { *q = append(*q, e.(*event)) }

func (q queue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].order < q[j].order
}

func (q *queue) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	*q = (*q)[:last]
	return e
}
