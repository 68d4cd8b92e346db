package server

import (
	"testing"
	"testing/synctest"

	"sigrun/internal/base/event"
	"sigrun/internal/memory"
)

// A share whose reservation waits must not keep the housekeeper from the others.
func TestHousekeeperWaitsForAnyShare(t *testing.T) {
	for _, cause := range []string{"first", "second", "new"} {
		synctest.Test(t, func(t *testing.T) {
			var first, second event.Signal
			kick, returned := event.NewWakeup(), false
			jobs := []*roomJob{
				{last: memory.Verdict{Step: memory.Wait, Until: first.Next()}},
				{last: memory.Verdict{Step: memory.Wait, Until: second.Next()}},
			}
			go func() {
				awaitAny(jobs, kick)
				returned = true
			}()
			synctest.Wait()
			if returned {
				t.Fatal("awaitAny has returned, want it to wait")
			}
			map[string]func(){"first": first.Fire, "second": second.Fire, "new": kick.Raise}[cause]()
			synctest.Wait()
			if !returned {
				t.Errorf("awaitAny still waits, want it to return for the %s share", cause)
			}
		})
	}
}
