package recovery

import "time"

const (
	// absenceTimeouts is the silence after which a member has been absent. An ordinary election begins sooner.
	absenceTimeouts = 2
	// MaxRollCall bounds the wait for a machine that does not answer, whatever the timeout of a probe is.
	MaxRollCall = 3 * time.Second
)

// RollCall waits for one fresh probe of each other member. It precedes a recovery. A member also calls the roll when it
// starts or has been absent, because an operator may have recovered the group meanwhile.
//
// Its times are on any monotonic clock. The zero value is not running.
type RollCall[Addr comparable] struct {
	pending map[Addr]int // how many probes of an address have yet to end
	endsAt  time.Duration
	heardAt time.Duration // of the last message from any member
}

// Begin starts anew. Await follows for each other member.
func (r *RollCall[Addr]) Begin(now time.Duration) {
	*r = RollCall[Addr]{pending: map[Addr]int{}, endsAt: now + MaxRollCall, heardAt: now}
}

// Await waits for the next probe of an address. One that is under way already does not count, because its outcome may
// be out of date.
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

// Heard notes a message from any member, and reports whether it ends an absence. timeout is quorum-timeout.
func (r *RollCall[Addr]) Heard(now, timeout time.Duration) (wasAbsent bool) {
	wasAbsent = now-r.heardAt > absenceTimeouts*timeout
	r.heardAt = now
	return wasAbsent
}
