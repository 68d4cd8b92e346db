//go:build !portable

package netio

import (
	"sync/atomic"
	"testing"

	"sigrun/internal/sys/thread"
	"sigrun/internal/testkit"
)

// A sleep that keeps its processor ends by itself, even without a timeout. An ordinary one waits for an event.
func TestSleeperKeepsItsProcessorAfterEvents(t *testing.T) {
	defer thread.Spare.Store(thread.Spare.Swap(true))
	var set epollSet
	testkit.NoError(t, set.open())
	defer set.release()
	var s sleeper
	set.wake()
	if n := s.sleep(&set, 0, -1); n != 1 {
		t.Fatalf("%d events after a wake-up", n)
	}

	var ended atomic.Bool
	go func() {
		s.sleep(&set, 1, -1)
		ended.Store(true)
	}()
	testkit.Eventually(t, "the end of a sleep soon after an event", ended.Load)
	if s.keepUntil != 1+keepFor {
		t.Errorf("it keeps its processor until %d", s.keepUntil)
	}
	s.sleep(&set, 2, 0)
	if s.keepUntil != 1+keepFor {
		t.Error("a sleep without events has made it keep its processor for longer")
	}
}
