package thread

import "runtime"

// Cost calls f and returns the nanoseconds of CPU that it took. Only on Linux does that leave out the time in which f
// waited, for a lock or for a core.
func Cost(f func()) int64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	began := cpuTime()
	f()
	return cpuTime() - began
}
