package thread

import (
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/seccomp"
)

// Yield lets other threads of the machine run that wait for this core. Beside busy processes
// each call loses milliseconds, so workers call it through a Pacer.
func Yield() { _, _, _ = syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) }

// Nap is clock.Sleep for short times: that knows no less than a millisecond when
// nothing else happens. It takes a thread.
func Nap(d time.Duration) {
	ts := syscall.NsecToTimespec(int64(d))
	for syscall.Nanosleep(&ts, &ts) == syscall.EINTR {
		continue // for as long as is left
	}
}

// Doze is Nap for a thread that does nothing else, and has a processor of Go's for itself,
// which it keeps: Go's monitor would else be on its feet as often. A signal may end it early.
func Doze(d time.Duration) {
	ts := syscall.NsecToTimespec(int64(d))
	_, _, _ = syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&ts)), 0, 0)
}

// sliceNs is the least time that the scheduler can be asked to let a thread run at
// a stretch, in nanoseconds.
const sliceNs = 100_000

// Hurry asks for short turns on the processor for the calling thread, and the right that
// comes with them: to run at once after a sleep, although another thread is in the middle
// of a turn of several milliseconds. The share of the processor is the same. Linux before
// 6.12 has no ear for it.
func Hurry() {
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

// Niceness of threads that have time. One of 10 gets a tenth of an event loop's share of a
// core that both want, one of 15 a thirtieth.
const (
	patient     = 10
	veryPatient = 15
)

// stepBack lets all others go before the calling goroutine, and keeps it on its thread
// until both end: without privileges none gets its priority back.
//
// On a single core that spares clients milliseconds. Whose turn it is Linux decides
// when somebody wakes up, and else some 250 times a second: an event loop that woke up
// before it was owed its turn waits for so long. It is owed it at once by a thread that
// is nice, that never takes the core from others (SCHED_BATCH), and that has slept, so
// that it does not go on with a turn from before.
func stepBack(niceness int) {
	if !seccomp.Allows(seccomp.SchedSetattr) {
		return
	}
	runtime.LockOSThread()
	_ = unix.SchedSetAttr(0,
		&unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_BATCH, Nice: int32(niceness)}, 0)
	Nap(50 * time.Microsecond)
}
