package thread

import (
	"sync/atomic"

	"sigrun/internal/base/event"
)

// Aging counts the transactions that are starving. One that gives up at a stall holds no lock and
// no place in a queue, so slow commands that follow each other could overtake it for ever. The
// executor therefore holds back new slow commands while Urgency says so. It is safe for concurrent use.
type Aging struct {
	// Eased fires when the urgency falls.
	Eased event.Signal

	overtaken, starving atomic.Int32
}

// Age is how often one transaction has given up. The zero value is never.
type Age uint8

// Urgency says how much a transaction has been overtaken.
type Urgency uint8

// The urgencies, from the lowest.
const (
	Patient   Urgency = iota // it has waited for one stall at most
	Overtaken                // another stall followed the first
	Starving                 // several did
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
	return Patient
}

// Refused notes that a transaction has given up once more.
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
	if urgency == Patient {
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
		return Patient
	case a.starving.Load() == 0:
		return Overtaken
	}
	return Starving
}
