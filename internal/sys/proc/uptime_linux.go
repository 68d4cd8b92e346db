package proc

import (
	"time"

	"golang.org/x/sys/unix"
)

// Uptime reads a monotonic clock that goes on while the machine is suspended. Go's own stands still then, so a lease
// on it could outlast its time. The result is above 0.
func Uptime() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		panic("reading CLOCK_BOOTTIME: " + err.Error()) // every kernel that Go supports has it
	}
	return time.Duration(now.Nano())
}
