package host

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// PinGoroutine keeps the calling goroutine on a core. Its thread ends with it.
func PinGoroutine(core int) error {
	runtime.LockOSThread()
	return unix.SchedSetaffinity(0, coreSet([]int{core}))
}

// ThreadNanos is the CPU time of the calling thread, in nanoseconds.
func ThreadNanos() (int64, error) {
	var used unix.Timespec
	err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used)
	return used.Nano(), err
}

// Accept takes a waiting connection from a listening socket, with nothing but the system call.
func Accept(listener uintptr) (fd uintptr, err error) {
	n, _, err := unix.Accept4(int(listener), unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
	return uintptr(n), err
}
