// Package balance decides how many event loops serve connections, and when connections move
// from one loop to another. It only computes: netio takes the samples and makes the moves.
//
// More loops help only when one is saturated and CPUs are idle. Otherwise smaller batches and more wake-ups raise the
// cost of the same work, and threads that wait for a CPU add latency. Even then the limit may be a hot key, the network
// or the clients. So each increase is a trial, which is undone unless throughput rises.
//
// Trying one loop at a time fails on a large machine: it takes a minute, and the 35th loop can add only 3 %, which is
// lost in the noise. So a trial adds half of the present number, and is judged as a whole. After a failure the policy
// rests, twice as long each time, and then tries a step of half the size.
//
// Loops are given up when their threads wait for CPUs, when they mostly take turns, and when fewer would have been
// enough for some seconds. That delay keeps the loops for a load that comes in bursts.
package balance

import "fmt"

// Sample is what one loop did in one period.
type Sample struct {
	Busy float64 // fraction of the period in which the loop's thread ran
	Wait float64 // fraction in which the thread was runnable but waited for a CPU
	Work float64 // bytes moved per second

	// Exclusive is the fraction of the period that the loop spent on, or waiting to start, stop-the-world work such as
	// KEYS.
	Exclusive float64
}

// Move is what the policy wants done.
type Move uint8

// The values of Move.
const (
	Stay   Move = iota
	Resize      // use To loops instead of From, and spread the connections evenly over them
	Shift       // give half of the connections of loop From to loop To
)

// String is the name of m in lower case.
func (m Move) String() string { return [...]string{"stay", "resize", "shift"}[m] }

// Decision is a move with the loops it concerns.
type Decision struct {
	Move     Move
	From, To int
}

// String describes d like "resize 2→3".
func (d Decision) String() string { return fmt.Sprintf("%v %d→%d", d.Move, d.From, d.To) }

// The policy's thresholds. A period is about 100 ms.
const (
	saturated   = 0.90 // busy share from which a loop is a bottleneck
	contended   = 0.10 // wait share from which the CPUs, not the loop, are the bottleneck
	crowded     = 0.25 // mean Wait from which there are too many loops
	serial      = 0.50 // mean Exclusive from which the loops mostly run one at a time
	spareCPU    = 0.60 // idle CPUs that a further loop needs to be worth it
	fits        = 0.60 // target Busy per loop when scaling down
	slack       = 0.60 // Busy below which a loop can take connections from a saturated loop
	gainShare   = 0.20 // fraction of a linear speedup that added loops must deliver
	gainMin     = 0.03 // minimum relative throughput gain that added loops must deliver
	hotPeriods  = 2    // periods of saturation before a move
	calmPeriods = 10   // periods without a busy loop after which failures are forgotten
	coldPeriods = 30   // periods of low load before scaling down
	crowdPeriod = 3    // periods of contention before scaling down
	settle      = 2    // periods ignored after a move
	trial       = 5    // periods that added loops get to show a gain
	restMin     = 10   // initial backoff after a failed trial, in periods
	restMax     = 600  // maximum backoff, in periods; it doubles with each failure
)

// A trial adds the present number of loops divided by 2, or after failures by 4 and then by smallStep. The gain of a
// still smaller step could not be measured.
const smallStep = 8

// Policy decides how many loops serve. The zero value is ready. It reads no clock: one call is one period.
type Policy struct {
	backoff
	hot, cold, crowd, calm int     // consecutive periods: saturated, underused, contended, without a busy loop
	settling               int     // periods still to ignore after a move
	hotWork                float64 // mean throughput of the latest saturated periods
	coldPeak               float64 // peak total Busy during the underused periods
	attempt                attempt
}

// backoff is what the policy remembers of failures.
type backoff struct {
	resting int // periods left before scaling up is allowed again
	rest    int // length of the last backoff, in periods
	divisor int // the next trial adds 1/divisor more loops; 0 means 2
}

// attempt is a running trial: loops were added, and stay only if throughput rises.
type attempt struct {
	from    int     // number of loops before the trial
	periods int     // periods left; 0 if no trial is running
	owed    float64 // sum of Sample.Work still needed for the trial to succeed
}

// Next decides on a move. loops has a sample for each loop in use, most is the limit on their
// number, and idle is how many CPUs are idle, or negative if that is unknown.
func (p *Policy) Next(loops []Sample, most int, idle float64) Decision {
	p.resting = max(p.resting-1, 0)
	n := len(loops)
	if n > most {
		return p.resize(n, most)
	}
	if p.settling > 0 {
		p.settling--
		return Decision{}
	}
	hottest, coolest := p.observe(loops)
	switch {
	case p.attempt.periods > 0:
		return p.judge(loops)
	case p.crowd >= crowdPeriod:
		return p.fail(n, n-max(n/smallStep, 1))
	case p.cold >= coldPeriods:
		return p.resize(n, int(p.coldPeak/fits)+1)
	case p.hot < hotPeriods:
		return Decision{}
	case loops[coolest].Busy < slack:
		p.settling, p.hot = settle, 0
		return Decision{Shift, hottest, coolest}
	}
	return p.grow(n, most, idle)
}

// observe updates the counts of periods, and returns the loops with the largest and the smallest busy share.
func (p *Policy) observe(loops []Sample) (hottest, coolest int) {
	hottest, coolest, busy, wait := summarize(loops)
	takingTurns := exclusive(loops) >= serial
	count(&p.crowd, len(loops) > 1 && (wait >= crowded || takingTurns))
	count(&p.cold, busy < fits*float64(len(loops)-1))
	count(&p.hot, loops[hottest].Busy >= saturated && loops[hottest].Wait < contended && !takingTurns)
	count(&p.calm, loops[hottest].Busy < slack)
	if p.hot > 0 {
		p.hotWork += (work(loops) - p.hotWork) / float64(min(p.hot, trial))
	}
	if p.cold == 1 || busy > p.coldPeak {
		p.coldPeak = busy
	}
	if p.calm >= calmPeriods {
		p.backoff = backoff{} // the next load may be different
	}
	return hottest, coolest
}

func count(periods *int, yes bool) {
	if yes {
		*periods++
	} else {
		*periods = 0
	}
}

// grow adds loops on trial, unless the policy is backing off, the limit is reached or no CPU is idle.
func (p *Policy) grow(n, most int, idle float64) Decision {
	room := most - n
	if idle >= 0 {
		room = min(room, int(idle+1-spareCPU))
	}
	if room == 0 || p.resting > 0 {
		return Decision{}
	}
	divisor := max(p.divisor, 2)
	step := (n + divisor - 1) / divisor
	if room-step <= (n+step)/smallStep { // the rest would be too small for a trial of its own
		step = room
	}
	gain := max(gainShare*float64(step)/float64(n), gainMin)
	next := attempt{from: n, periods: trial, owed: trial * p.hotWork * (1 + gain)}
	d := p.resize(n, n+step)
	p.attempt = next
	return d
}

// judge evaluates one period of a trial. The trial succeeds as soon as the loops have done the required work, and is
// undone if they don't in time.
func (p *Policy) judge(loops []Sample) Decision {
	a := &p.attempt
	a.periods--
	a.owed -= work(loops)
	switch {
	case p.crowd >= crowdPeriod, a.periods == 0 && a.owed > 0:
		return p.fail(len(loops), a.from)
	case a.owed <= 0:
		a.periods = 0
		p.rest, p.divisor = p.rest/2, 0
	}
	return Decision{}
}

// fail gives up loops that did not help, and backs off.
func (p *Policy) fail(from, to int) Decision {
	p.rest = min(max(2*p.rest, restMin), restMax)
	p.resting = p.rest
	p.divisor = min(2*max(p.divisor, 2), smallStep)
	return p.resize(from, to)
}

// resize forgets what was observed with the old number of loops.
func (p *Policy) resize(from, to int) Decision {
	*p = Policy{backoff: p.backoff, settling: settle}
	return Decision{Resize, from, to}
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
