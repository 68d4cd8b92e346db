package thread

import (
	"runtime"
	"time"
)

// Cost calls f and returns the CPU time that it took. Only on Linux does that leave out the time in which f
// waited, for a lock or for a core.
func Cost(f func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	began := cpuTime()
	f()
	return cpuTime() - began
}
