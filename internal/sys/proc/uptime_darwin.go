package proc

import (
	"time"

	"golang.org/x/sys/unix"
)

// Uptime reads a monotonic clock that goes on while the machine is suspended. The result is above 0.
func Uptime() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		panic("reading CLOCK_MONOTONIC: " + err.Error())
	}
	return time.Duration(now.Nano())
}
