//go:build linux && !portable

package netio

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// moderator decides when a loop pauses to let input accumulate, like the interrupt moderation of
// network cards.
//
// A loop that is faster than its clients runs out of input every few requests. Each sleep and
// wake-up costs it and the client as much as dozens of commands. If many clients send pipelines and
// only a few are ready at a time, a pause of some microseconds lets several become ready at once.
// That holds none of them up, because they would have waited for each other anyway. Measured with
// 50 clients and pipelines of 16: 9 % less processor time per command, 5 % more commands a second,
// a median reply 10 µs later, and the slowest percent of them earlier.
//
// A pause is wasted if few clients became ready, or if most did and so had to wait for it. The
// moderator then skips the next pauses, with exponential backoff.
type moderator struct {
	turns   int // turns with input since the last call of pause
	ready   int // connections that had input in the last turn
	bulk    int // requests in the last turn
	active  int // connections that sent input in the last Cron period
	counted int // connections that have sent input in this Cron period
	skip    int // pauses to leave out
	penalty int // current backoff, as a number of pauses to skip
}

const (
	pauseNs     = 20_000 // the kernel's timer slack adds up to 50 µs
	pauseTurns  = 3      // a loop that sleeps after fewer turns is not busy
	pauseReady  = 4      // with more ready connections, batches are large enough
	pauseBulk   = 8      // requests per connection that make a pipeline
	pauseActive = 16     // with fewer active clients, a pause would delay them all
	penaltyMost = 255
)

// sent counts a connection as active. It is called for its first input in each Cron period.
func (m *moderator) sent() { m.counted++ }

// epoch starts a new period for counting active connections. It is called at each Cron.
func (m *moderator) epoch() { m.active, m.counted = m.counted, 0 }

// turn records a turn's number of ready connections and of requests.
func (m *moderator) turn(ready, requests int) {
	m.turns++
	m.ready, m.bulk = ready, requests
}

// watches reports whether many clients send pipelines. Only then does it matter how often the loop runs out of input.
func (m *moderator) watches() bool {
	return m.active >= pauseActive && m.bulk >= pauseBulk*m.ready
}

// pause reports whether a loop that has run out of input should sleep briefly to let more accumulate.
func (m *moderator) pause() bool {
	busy := m.turns >= pauseTurns
	m.turns = 0
	if !busy || m.ready > pauseReady {
		return false
	}
	if m.skip > 0 {
		m.skip--
		return false
	}
	return true
}

// gathered notes how many connections had input after a pause.
func (m *moderator) gathered(n int) {
	if n >= 3 && 2*n <= m.active {
		m.penalty = 0
	} else {
		m.penalty = min(2*m.penalty+1, penaltyMost)
	}
	m.skip = m.penalty
}

// pollOrPause returns how many events there are, after a pause if there are none yet and the moderator wants one.
func (e *epollLoop) pollOrPause() int {
	if n := e.set.pollNow(); n > 0 || !e.moderator.pause() {
		return n
	}
	ts := unix.NsecToTimespec(pauseNs)
	// The sleep is short enough for a raw system call, which bypasses Go's scheduler. A signal may end it early.
	_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&ts)), 0, 0)
	n := e.set.pollNow()
	e.moderator.gathered(n)
	return n
}
