package repl

import (
	"time"

	"sigrun/internal/rng"
)

// failure says what a failed attempt has cost the primary.
type failure uint8

const (
	cheap  failure = iota // a connection
	costly                // a snapshot, and the next attempt will probably fail too
)

// firstDelay is the pause after the second failure in a row. The first has none.
const firstDelay = 100 * time.Millisecond

// maxDelay is the longest pause. A link that stays up so long also clears the count.
var maxDelay = [...]time.Duration{cheap: time.Second, costly: 30 * time.Second}

// backoff spaces a replica's attempts. Each pause is twice as long as the one before, less
// a random part, so that many replicas do not return at the same moment.
type backoff struct {
	random   *rng.Source
	failures [len(maxDelay)]int
	next     time.Duration
}

func (b *backoff) reset() { *b = backoff{random: b.random} }

func (b *backoff) wasUpFor(d time.Duration) {
	for kind, enough := range maxDelay {
		if d >= enough {
			b.failures[kind] = 0
		}
	}
}

func (b *backoff) failed(kind failure, now time.Duration) {
	b.next = now
	if n := b.failures[kind]; n > 0 {
		delay := min(firstDelay<<min(n-1, 16), maxDelay[kind])
		b.next += delay - time.Duration(b.random.Uint64n(uint64(delay/2)))
	}
	b.failures[kind]++
}

func (b *backoff) due(now time.Duration) bool { return now >= b.next }
