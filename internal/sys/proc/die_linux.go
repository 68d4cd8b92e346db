package proc

import (
	"runtime"
	"syscall"
	"unsafe"
)

// Die ends the process by sig, so that its parent sees a crash rather than an exit. It
// returns if the signal has no effect, as in the first process of a container.
func Die(sig syscall.Signal) {
	runtime.LockOSThread()
	// signal.Reset would leave the runtime's handler in place. A struct sigaction of zeros
	// means the default action on every architecture.
	var action [8]uint64
	const maskBytes = 8
	_, _, _ = syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(sig), uintptr(unsafe.Pointer(&action)), 0,
		maskBytes, 0, 0)
	_ = syscall.Tgkill(syscall.Getpid(), syscall.Gettid(), sig)
}
