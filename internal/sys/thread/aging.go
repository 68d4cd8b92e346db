package thread

import (
	"sync/atomic"

	"sigrun/internal/base/event"
)

// Aging counts the transactions that are starving for locks. A transaction that backs off from a stalled lock holds no
// lock and no place in a queue, so a series of slow commands could overtake it forever. The executor therefore holds
// back new slow commands while Urgency says so. It is safe for concurrent use.
type Aging struct {
	// Eased fires when the urgency falls.
	Eased event.Signal

	overtaken, starving atomic.Int32
}

// Age is how often a transaction has backed off from a stalled lock.
type Age uint8

// Urgency says how much a transaction has been overtaken.
type Urgency uint8

// The urgencies, from the lowest.
const (
	NotUrgent Urgency = iota // the transaction has waited for at most one stall
	Overtaken                // at least overtakenAge stalls
	Starving                 // at least starvingAge stalls
)

// The ages at which the urgencies begin.
const (
	overtakenAge Age = 2
	starvingAge  Age = 5
)

// Urgency returns the urgency of a transaction of this age.
func (age Age) Urgency() Urgency {
	switch {
	case age >= starvingAge:
		return Starving
	case age >= overtakenAge:
		return Overtaken
	}
	return NotUrgent
}

// Refused records that a transaction has backed off from a stalled lock once more.
func (a *Aging) Refused(age *Age) {
	if *age == starvingAge {
		return
	}
	*age++
	switch *age {
	case overtakenAge:
		a.overtaken.Add(1)
	case starvingAge:
		a.starving.Add(1)
	}
}

// Served notes that a transaction no longer waits, and resets its age.
func (a *Aging) Served(age *Age) {
	urgency := age.Urgency()
	*age = 0
	if urgency == NotUrgent {
		return
	}
	lastStarving := urgency == Starving && a.starving.Add(-1) == 0
	lastOvertaken := a.overtaken.Add(-1) == 0
	if lastStarving || lastOvertaken {
		a.Eased.Fire()
	}
}

// Urgency returns the highest urgency of all waiting transactions.
func (a *Aging) Urgency() Urgency {
	switch {
	case a.overtaken.Load() == 0:
		return NotUrgent
	case a.starving.Load() == 0:
		return Overtaken
	}
	return Starving
}
