package thread

import (
	"math"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// futex is a word on which threads can sleep; see futex(2).
type futex struct{ atomic.Uint32 }

// Operations of futex(2), for the threads of one process.
const (
	futexPrivate = 128
	futexWait    = 0 | futexPrivate
	futexWake    = 1 | futexPrivate
)

// wait sleeps until wakeOne, or for at most limit unless that is 0. It returns at once if the word
// is not expected, and may also return for no reason.
func (f *futex) wait(expected uint32, limit time.Duration) {
	var timeout *syscall.Timespec
	if limit > 0 {
		timeout = new(syscall.NsecToTimespec(int64(limit)))
	}
	_, _, _ = syscall.Syscall6(syscall.SYS_FUTEX, uintptr(unsafe.Pointer(f)), futexWait, uintptr(expected),
		uintptr(unsafe.Pointer(timeout)), 0, 0)
}

// wakeOne wakes one sleeper, if there is any.
func (f *futex) wakeOne() {
	_, _, _ = syscall.RawSyscall(syscall.SYS_FUTEX, uintptr(unsafe.Pointer(f)), futexWake, 1)
}

// wakeAll wakes all sleepers.
func (f *futex) wakeAll() {
	_, _, _ = syscall.RawSyscall(syscall.SYS_FUTEX, uintptr(unsafe.Pointer(f)), futexWake, math.MaxInt32)
}
