package netio

import (
	"slices"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/testkit"
)

func TestLease(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		now := clock.NewManual(0)
		o.Clock = now
		s, _, addr := start(t, o)
		writer, reader := dial(t, addr), dial(t, addr)
		renew := func(term uint32) bool { return s.SetLease(term, now.Mono()+int64(time.Minute)) }
		promiseLate := func() {
			now.Advance(time.Minute)
			writer.send("promise 0\n")
			testkit.Eventually(t, "held output", func() bool {
				return slices.ContainsFunc(s.Loops(), func(l *Loop) bool { return l.counts.held.Load() })
			})
		}
		renew(0)
		writer.send("promise 0\n")
		writer.expect("+done")

		promiseLate()
		reader.send("echo free\n")
		reader.expect("+free")
		if !renew(0) {
			t.Error("the lease had not run out")
		}
		writer.expect("+done")

		promiseLate()
		renew(1)
		reader.send("promise 0\n")
		reader.expect("+done")
		now.Advance(time.Second) // for a cron
		writer.expectEOF()
	})
}
