// Package balance decides how many event loops serve connections, and when connections move
// from one loop to another. It only computes: netio takes the samples and makes the moves.
package balance

import "fmt"

// Sample is what one loop did in one period.
type Sample struct {
	Busy float64 // share of the period that its thread ran
	Wait float64 // share that its thread was ready to run but waited for a CPU
	Work float64 // bytes moved per second

	// Exclusive is the share that it spent on work that stops all other loops, such as scripts, or on
	// waiting for its turn to do so.
	Exclusive float64
}

// Move is what the policy wants done.
type Move uint8

// The moves.
const (
	Stay   Move = iota
	Grow        // wake the next loop, and give it a part of the connections of loop From
	Shift       // give a part of the connections of loop From to loop To
	Shrink      // give all connections of the last loop to the others
)

// String is the name of m in lower case.
func (m Move) String() string { return [...]string{"stay", "grow", "shift", "shrink"}[m] }

// Decision is a move with the loops it concerns.
type Decision struct {
	Move     Move
	From, To int
}

// String describes d like "grow 0→1".
func (d Decision) String() string { return fmt.Sprintf("%v %d→%d", d.Move, d.From, d.To) }

// The policy's thresholds. A period is about 100 ms.
const (
	saturated   = 0.90 // busy share from which a loop is a bottleneck
	contended   = 0.10 // wait share from which the CPUs, not the loop, are the bottleneck
	crowded     = 0.25 // wait share at which a loop is one too many
	serial      = 0.50 // exclusive share from which loops would mostly take turns
	spareCPU    = 0.60 // idle CPUs that a further loop needs to be worth it
	fits        = 0.60 // busy share to which loops are filled when one is given up
	slack       = 0.60 // busy share up to which a loop takes over from a saturated one
	gainShare   = 0.20 // part of a further loop's ideal gain that justifies it
	gainMin     = 0.03 // but at least this growth of work
	hotPeriods  = 2    // periods of saturation before a move
	coldPeriods = 10   // periods of slack before a loop is given up
	crowdPeriod = 3    // periods of waiting before a loop is given up
	settle      = 2    // periods after a move that are not judged
	trial       = 5    // periods in which a further loop must prove itself
	restMin     = 10   // periods without a further attempt after one that failed,
	restMax     = 600  // doubled with each failure up to here
)

// Policy decides how many loops serve. More loops help only when one is saturated and CPUs are
// idle. Otherwise smaller batches and more wake-ups raise the cost of the same work, and threads
// that wait for a CPU add latency. So each further loop is a trial. It stays if throughput rises,
// and failed trials back off exponentially. Work that stops all other loops gets no trial: two loops
// would hand it back and forth through the kernel.
//
// The zero value is ready. It reads no clock: one call is one period.
type Policy struct {
	hot, cold, crowd int     // periods in a row
	calm             int     // periods in a row without a busy loop
	resting          int     // periods left in which not to grow
	rest             int     // length of the next rest
	settling         int     // periods left that are not judged
	trial            int     // periods left of an attempt
	before, during   float64 // work before the attempt, and summed up during it
}

// Next decides on a move. loops has a sample for each loop in use, most is the limit on their
// number, and idle is how many CPUs are idle, or negative if that is unknown.
func (p *Policy) Next(loops []Sample, most int, idle float64) Decision {
	p.resting = max(p.resting-1, 0)
	last := len(loops) - 1
	if len(loops) > most {
		return p.giveUp(last)
	}
	if p.settling > 0 {
		p.settling--
		return Decision{}
	}
	hottest, coolest, busy, wait := summarize(loops)
	if p.trial > 0 {
		return p.judge(loops, wait)
	}
	takingTurns := exclusive(loops) >= serial
	p.count(&p.crowd, last > 0 && (wait >= crowded || takingTurns))
	p.count(&p.cold, last > 0 && busy < fits*float64(last))
	p.count(&p.hot, loops[hottest].Busy >= saturated && loops[hottest].Wait < contended && !takingTurns)
	p.count(&p.calm, loops[hottest].Busy < slack)
	if p.calm >= coldPeriods {
		p.rest, p.resting = 0, 0 // the next load may be different
	}
	switch {
	case p.crowd >= crowdPeriod:
		return p.fail(last)
	case p.cold >= coldPeriods:
		return p.giveUp(last)
	case p.hot < hotPeriods:
		return Decision{}
	case loops[coolest].Busy < slack:
		p.settling, p.hot = settle, 0
		return Decision{Shift, hottest, coolest}
	case len(loops) < most && p.resting == 0 && (idle < 0 || idle >= spareCPU):
		p.settling, p.trial, p.hot = settle, trial, 0
		p.before, p.during = work(loops), 0
		return Decision{Grow, hottest, len(loops)}
	}
	return Decision{}
}

// UseAll is the decision of a server that keeps most loops in use whatever the load. Of these,
// active are in use now.
func UseAll(active, most int) Decision {
	last := active - 1
	switch {
	case active < most:
		return Decision{Grow, last, active}
	case active > most:
		return Decision{Shrink, last, 0}
	}
	return Decision{}
}

func (p *Policy) count(n *int, yes bool) {
	if yes {
		*n++
	} else {
		*n = 0
	}
}

// judge follows a trial, and undoes it if throughput did not rise.
func (p *Policy) judge(loops []Sample, wait float64) Decision {
	p.trial--
	p.during += work(loops)
	last := len(loops) - 1
	p.count(&p.crowd, wait >= crowded)
	switch {
	case p.crowd >= crowdPeriod:
		return p.fail(last)
	case p.trial > 0:
		return Decision{}
	case p.during < p.before*trial*(1+max(gainShare/float64(last), gainMin)):
		return p.fail(last)
	}
	p.rest = 0
	return Decision{}
}

// fail gives up a loop that did not help, and backs off.
func (p *Policy) fail(last int) Decision {
	p.rest = min(max(2*p.rest, restMin), restMax)
	p.resting = p.rest
	return p.giveUp(last)
}

func (p *Policy) giveUp(last int) Decision {
	*p = Policy{resting: p.resting, rest: p.rest, settling: settle}
	return Decision{Shrink, last, 0}
}

// summarize returns the loops with the largest and the smallest busy share, the sum
// of all busy shares, and the mean wait share.
func summarize(loops []Sample) (hottest, coolest int, busy, wait float64) {
	for i, s := range loops {
		if s.Busy > loops[hottest].Busy {
			hottest = i
		}
		if s.Busy < loops[coolest].Busy {
			coolest = i
		}
		busy += s.Busy
		wait += s.Wait
	}
	return hottest, coolest, busy, wait / float64(len(loops))
}

// exclusive returns the mean exclusive share.
func exclusive(loops []Sample) (mean float64) {
	for _, s := range loops {
		mean += s.Exclusive / float64(len(loops))
	}
	return mean
}

func work(loops []Sample) (total float64) {
	for _, s := range loops {
		total += s.Work
	}
	return total
}
