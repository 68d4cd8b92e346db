package thread

import (
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/seccomp"
)

// Yield gives the core to other threads that wait for it. Beside busy processes each call loses
// milliseconds, so workers call it through a Pacer.
func Yield() { _, _, _ = syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) }

// ShortSleep sleeps for d and blocks its thread meanwhile. Use it for short times: in an idle process, Go's timers
// cannot sleep for less than a millisecond.
func ShortSleep(d time.Duration) {
	ts := syscall.NsecToTimespec(int64(d))
	for syscall.Nanosleep(&ts, &ts) == syscall.EINTR {
		continue // ts now holds the remaining time
	}
}

// SleepOnProcessor is like ShortSleep, but keeps the thread's Go processor, so the sleep does not wake Go's monitor
// thread. Use it only on a thread that has a processor to itself. A signal may end it early.
func SleepOnProcessor(d time.Duration) {
	ts := syscall.NsecToTimespec(int64(d))
	_, _, _ = syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&ts)), 0, 0)
}

// sliceNs is the shortest time slice that Linux grants, in nanoseconds.
const sliceNs = 100_000

// UseShortTimeSlices requests short time slices for the calling thread. When it wakes up, it then preempts a
// thread in the middle of a long slice. Its share of the CPU stays the same. Linux before 6.12
// ignores the request.
func UseShortTimeSlices() {
	if !seccomp.Allows(seccomp.SchedSetattr) {
		return
	}
	attr, err := unix.SchedGetAttr(0, 0)
	if err != nil || attr.Policy != unix.SCHED_NORMAL {
		return
	}
	attr.Runtime = sliceNs
	_ = unix.SchedSetAttr(0, attr, 0)
}

// Nice values of background threads. On a shared core, 10 gets a tenth of an event loop's share,
// and 15 a thirtieth.
const (
	niceLow    = 10
	niceLowest = 15
)

// lowerPriority lowers the priority of the calling goroutine's thread. It locks the two together
// until both end, because only a privileged thread can raise its priority again.
//
// On a single core this saves clients milliseconds. Linux reschedules when a thread wakes up, and
// otherwise about 250 times a second. An event loop that wakes up before it is eligible to run
// waits for that next tick. It is eligible at once if the running thread is nice, never preempts
// others (SCHED_BATCH), and has slept, which ends its earlier time slice.
func lowerPriority(niceness int) {
	if !seccomp.Allows(seccomp.SchedSetattr) {
		return
	}
	runtime.LockOSThread()
	_ = unix.SchedSetAttr(0,
		&unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_BATCH, Nice: int32(niceness)}, 0)
	ShortSleep(50 * time.Microsecond)
}

// cpuTime returns the nanoseconds for which the calling thread has run.
func cpuTime() time.Duration {
	var used unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used) // every Linux has this clock
	return time.Duration(used.Nano())
}
