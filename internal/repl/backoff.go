package repl

import (
	"slices"
	"time"

	"sigrun/internal/base/rng"
)

// failure says what a failed attempt has cost the primary.
type failure uint8

const (
	cheap  failure = iota // cost the primary only a connection
	costly                // cost a snapshot, and the next attempt will probably fail too
)

// firstDelay is the pause after the second failure in a row. The first has none.
const firstDelay = 100 * time.Millisecond

// maxDelay is the longest backoff for each kind of failure. A link that stays up that long resets the failure count.
var maxDelay = [...]time.Duration{cheap: time.Second, costly: 30 * time.Second}

// backoff spaces a replica's attempts. Each pause is twice as long as the one before, less
// a random part, so that many replicas do not return at the same moment.
type backoff struct {
	random   *rng.Source
	failures [len(maxDelay)]int
	next     time.Duration
}

func (b *backoff) reset() { *b = backoff{random: b.random} }

// wasUpFor resets the count of each kind of failure whose maxDelay is at most d, the time that the link was up.
func (b *backoff) wasUpFor(d time.Duration) {
	for kind, enough := range maxDelay {
		if d >= enough {
			b.failures[kind] = 0
		}
	}
}

// failed schedules the next attempt.
func (b *backoff) failed(kind failure, now time.Duration) {
	b.next = now
	if n := b.failures[kind]; n > 0 {
		const maxShift = 16 // prevents overflow
		delay := min(firstDelay<<min(n-1, maxShift), maxDelay[kind])
		jitter := time.Duration(b.random.Uint64n(uint64(delay / 2)))
		b.next += delay - jitter
	}
	b.failures[kind]++
}

func (b *backoff) due(now time.Duration) bool { return now >= b.next }

// A command that fails again will probably keep failing, and each time costs the primary a
// snapshot. The pause before the next full sync doubles between these bounds.
const (
	firstRepeatDelay = time.Minute
	maxRepeatDelay   = 5 * time.Minute
)

// maxFailedCommands limits how many names of failed commands a replica remembers.
const maxFailedCommands = 16

// divergences records the replicated commands that failed on this replica since the link last stayed up for
// firstRepeatDelay.
type divergences struct {
	commands []string // the latest is last
	delay    time.Duration
}

// add notes a failed command. It returns the least pause before the next attempt, which is 0
// unless that command has failed before.
func (d *divergences) add(command string) time.Duration {
	repeated := slices.Contains(d.commands, command)
	d.commands = append(d.commands, command)
	if len(d.commands) > maxFailedCommands {
		d.commands = d.commands[1:]
	}
	if !repeated {
		return 0
	}
	d.delay = min(max(2*d.delay, firstRepeatDelay), maxRepeatDelay)
	return d.delay
}

// latest returns the command that has failed last, or "".
func (d *divergences) latest() string {
	if len(d.commands) == 0 {
		return ""
	}
	return d.commands[len(d.commands)-1]
}
