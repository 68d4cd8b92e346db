package recovery

import "time"

const (
	// absenceTimeouts is how long a member must receive no message to consider itself absent from the group, in
	// multiples of quorum-timeout. An ordinary election begins sooner.
	absenceTimeouts = 2
	// MaxRollCall bounds the wait for a machine that does not answer, whatever the timeout of a probe is.
	MaxRollCall = 3 * time.Second
)

// RollCall waits for one fresh probe of each other member. A member runs it before a recovery, and also at startup or
// after being cut off, because an operator may have recovered the group meanwhile.
//
// Its times are on any monotonic clock. The zero value is not running.
type RollCall[Addr comparable] struct {
	pending map[Addr]int // how many probes of an address have yet to end
	endsAt  time.Duration
	heardAt time.Duration // time of the last message from any member
}

// Begin starts a new round of probes. The caller then calls Await for each other member.
func (r *RollCall[Addr]) Begin(now time.Duration) {
	*r = RollCall[Addr]{pending: map[Addr]int{}, endsAt: now + MaxRollCall, heardAt: now}
}

// Await adds addr to the addresses that need a fresh probe. A probe already under way does not count, because its
// outcome may be out of date.
func (r *RollCall[Addr]) Await(addr Addr, probeUnderWay bool) {
	r.pending[addr] = 1
	if probeUnderWay {
		r.pending[addr] = 2
	}
}

// Probed notes the end of a probe, with or without an answer. It reports whether the address needs another.
func (r *RollCall[Addr]) Probed(addr Addr) (again bool) {
	if r.pending[addr] > 1 {
		r.pending[addr]--
		return true
	}
	delete(r.pending, addr)
	return false
}

// Running reports whether the roll call still waits for a probe.
func (r *RollCall[Addr]) Running(now time.Duration) bool { return len(r.pending) > 0 && now < r.endsAt }

// Heard records a message from any member, and reports whether it is the first after a long silence. timeout is
// quorum-timeout.
func (r *RollCall[Addr]) Heard(now, timeout time.Duration) (wasAbsent bool) {
	wasAbsent = now-r.heardAt > absenceTimeouts*timeout
	r.heardAt = now
	return wasAbsent
}
