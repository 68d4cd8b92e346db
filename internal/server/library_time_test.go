package server

import (
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
)

// steppingClock advances by step each time it is read, so that work takes as long as
// the test says on any machine.
type steppingClock struct {
	*clock.Manual
	step atomic.Int64 // nanoseconds
}

func (c *steppingClock) Mono() clock.Mono {
	c.Advance(time.Duration(c.step.Load()))
	return c.Manual.Mono()
}

// TestSlowLibrary checks that the time limit for loading a function library applies only to clients. A saved library
// was accepted once, and must load however slow the machine is now.
func TestSlowLibrary(t *testing.T) {
	const code = "#!lua name=slow\nfor i = 1, 100000 do end\nserver.register_function('f', function() return 'ran' end)"
	clk := &steppingClock{Manual: clock.NewManual(1_700_000_000_000_000)}
	c := client(t, startOn(t, vfs.NewMem(), clk))
	wantText(t, c.Do("FUNCTION", "LOAD", code), "slow")

	clk.step.Store(int64(time.Second))
	wantText(t, c.Do("FUNCTION", "LOAD", "REPLACE", code), "ERR Error registering functions: ERR FUNCTION LOAD timeout")
	c.MustDo("DEBUG", "RELOAD")
	wantText(t, c.Do("FCALL", "f", "0"), "ran")
}
