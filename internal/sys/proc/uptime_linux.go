package proc

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Uptime reads a monotonic clock that goes on while the machine is suspended. Go's own stands still then, so a lease
// on it could outlast its time. The result is above 0.
func Uptime() time.Duration {
	var now unix.Timespec
	// The call never blocks. Telling Go's scheduler of it would wake the monitor thread, which costs far more.
	_, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&now)), 0)
	if errno != 0 {
		panic("reading CLOCK_BOOTTIME: " + errno.Error()) // every kernel that Go supports has it
	}
	return time.Duration(now.Nano())
}
