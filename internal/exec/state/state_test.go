package state_test

import (
	"fmt"
	"sync"
	"testing"

	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/state"
)

func TestPauseOnlyGrows(t *testing.T) {
	s := state.New(func(bool) {})
	s.Pause(200, true)
	s.Pause(100, false)
	exectest.Equal(t, "after a weaker pause", fmt.Sprint(s.PausedUntil()), "200 true")
	s.EndPause()
	exectest.Equal(t, "after its end", fmt.Sprint(s.PausedUntil()), "0 false")
	s.Pause(100, false)
	exectest.Equal(t, "the next pause", fmt.Sprint(s.PausedUntil()), "100 false")
}

// TestRefreshKeepsANewFailure lets the disk fail right after Refresh has found it healthy.
func TestRefreshKeepsANewFailure(t *testing.T) {
	for _, failedBefore := range []bool{false, true} {
		s := state.New(nil)
		s.Set(state.DiskError, failedBefore)
		failing := false
		s.Refresh(state.DiskError, func() bool {
			if failing {
				return true
			}
			failing = true
			s.Set(state.DiskError, true)
			return false
		})
		exectest.Equal(t, fmt.Sprint("failed before: ", failedBefore), s.Load(), state.DiskError)
	}
}

func TestRefreshFollowsTheCause(t *testing.T) {
	s := state.New(nil)
	for _, failing := range []bool{false, true, true, false} {
		s.Refresh(state.DiskError, func() bool { return failing })
		exectest.Equal(t, "the condition", s.Any(state.DiskError), failing)
	}
}

func TestEveryStopNeedsItsResume(t *testing.T) {
	s := state.New(nil)
	s.Stop()
	s.Stop()
	s.Resume()
	exectest.Equal(t, "after one", s.Load(), state.Stopping)
	s.Resume()
	exectest.Equal(t, "after both", s.Load(), 0)
}

func TestBusyError(t *testing.T) {
	s := state.New(nil)
	s.SetBusy("BUSY now")
	exectest.Contains(t, "while busy", s.BusyError(), "BUSY now")
	s.Set(state.Busy, false)
	exectest.Equal(t, "afterwards", s.BusyError(), nil)
}

func TestExpiredKeysStayUntilTheLastReasonEnds(t *testing.T) {
	keep := false // the race detector checks that the callbacks are serialized
	s := state.New(func(k bool) { keep = k })
	s.Set(state.Replica, true)
	var all sync.WaitGroup
	for _, reason := range []state.Bits{state.Paused, state.Importing, state.Replaying, state.WritesHeld} {
		all.Go(func() {
			s.Set(reason, true)
			s.Set(reason, false)
		})
	}
	all.Wait()
	exectest.Equal(t, "with one reason left", keep, true)
	s.Set(state.Replica, false)
	exectest.Equal(t, "with none", keep, false)
}
