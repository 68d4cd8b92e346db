package repl

import (
	"testing"
	"time"

	"sigrun/internal/base/rng"
)

func TestBackoffDoublesWithJitter(t *testing.T) {
	for kind, longest := range map[failure]time.Duration{cheap: time.Second, costly: 30 * time.Second} {
		b := backoff{random: rng.New(1)}
		b.failed(kind, 0)
		equal(t, "the first retry is due at once", b.due(0), true)
		limit := firstDelay
		for range 100 {
			before := b.next
			b.failed(kind, 0)
			if b.due(limit/2) || !b.due(limit) || b.next == before {
				t.Fatalf("delay = %v after %v, want a different one in (%v, %v]", b.next, before, limit/2, limit)
			}
			limit = min(2*limit, longest)
		}
		b.wasUpFor(longest - 1)
		b.failed(kind, 0)
		equal(t, "due after a short success", b.due(0), false)
		b.wasUpFor(longest)
		b.failed(kind, 0)
		equal(t, "due after a long success", b.due(0), true)
	}
}
