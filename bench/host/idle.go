package host

import (
	"fmt"
	"time"
)

const (
	idleShare     = 0.1 // of a core; an idle server still runs its timers
	idleWaitLimit = 15 * time.Minute
)

// AwaitIdle returns when a process has used next to no CPU time for the length of quiet.
func AwaitIdle(pid int, quiet time.Duration) error {
	before, err := CPUNanos(pid)
	if err != nil {
		return err
	}
	for began := time.Now(); time.Since(began) < idleWaitLimit; {
		time.Sleep(quiet)
		after, err := CPUNanos(pid)
		if err != nil {
			return err
		}
		if float64(after-before) < idleShare*float64(quiet) {
			return nil
		}
		before = after
	}
	return fmt.Errorf("process %d is still busy after %v", pid, idleWaitLimit)
}
