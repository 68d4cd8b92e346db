package thread

import (
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/clock"
)

// NewTimer returns a stopped Timer. If the system refuses a descriptor, it falls back on one of Go's timers.
func NewTimer() Timer {
	if clock.InBubble() { // a goroutine that waits in the kernel would stop the fake time
		return newGoTimer()
	}
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC)
	if err != nil {
		return newGoTimer()
	}
	return timerFD(fd)
}

// timerFD is a descriptor from timerfd_create(2).
type timerFD int

func (t timerFD) Set(d time.Duration) { t.setTime(max(d, 1)) }
func (t timerFD) Stop()               { t.setTime(0) }
func (t timerFD) Close()              { _ = unix.Close(int(t)) }

func (t timerFD) setTime(d time.Duration) {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}
	_ = unix.TimerfdSettime(int(t), 0, &spec, nil) // fails only for invalid arguments
}

func (t timerFD) Wait() {
	var expirations [8]byte
	readBlocking(int(t), &expirations)
}

// readBlocking is read(2) for a call that is known to block. It gives up the thread's Go processor at once.
//
// An ordinary system call keeps the processor until Go's monitor thread takes it away. The monitor then wakes up some
// fifty times within a few milliseconds, which costs ten times as much as the expiry of a timer.
//
//go:nosplit
//go:norace
func readBlocking(fd int, b *[8]byte) {
	entersyscallblock()
	_, _, _ = syscall.RawSyscall(syscall.SYS_READ, uintptr(fd), uintptr(unsafe.Pointer(b)), uintptr(len(b)))
	exitsyscall()
}

// The runtime keeps these two functions available to other packages; see go.dev/issue/67401. The stack must not grow
// between them.

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()
