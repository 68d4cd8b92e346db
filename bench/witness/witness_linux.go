package witness

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// monotonic is the system's clock of that name, which is the same for all processes.
type monotonic struct {
	begin time.Time
	base  int64 // at begin
}

func newMonotonic() monotonic {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) // every Linux has it
	return monotonic{time.Now(), t.Nano()}
}

func (c monotonic) now() int64 { return c.base + int64(time.Since(c.begin)) }

// outrank puts the calling goroutine's thread before all others on its core.
func outrank() (monotonic, error) {
	runtime.LockOSThread()
	return newMonotonic(), unix.SchedSetAttr(0, &unix.SchedAttr{Policy: unix.SCHED_FIFO, Priority: 1}, 0)
}

func unblock(fd int) error { return unix.SetNonblock(fd, true) }
