package server

import (
	"fmt"
	"math"
	"runtime"

	"sigrun/internal/config"
	"sigrun/internal/sys/cgroup"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/thread"
	"sigrun/internal/sys/vfs"
)

// The Go runtime crashes when the OS refuses it a thread, so the server leaves a margin. Each loop occupies one thread,
// and its scheduler P may run on another meanwhile. The fixed threads serve the runtime, signals, background work and
// blocking system calls.
const (
	threadsPerLoop = 2
	fixedThreads   = 14
)

// LoopsFor returns how many event loops a process with that many threads can run, at least
// one. The error tells the operator which limits to raise.
func LoopsFor(threads int64) (int, error) {
	if need := int64(fixedThreads + threadsPerLoop); threads < need {
		return 0, fmt.Errorf("The system allows this process only %d threads, and Sigrun needs %d. "+
			"Raise 'ulimit -u', or LimitNPROC and TasksMax of the service, or the container's limit of processes.",
			threads, need)
	}
	return int(min((threads-fixedThreads)/threadsPerLoop, math.MaxInt32)), nil
}

// planThreads decides how many CPUs and event loops the server uses, and sets up the runtime.
func planThreads(o *Options) (cpus, loops int) {
	cpus, loops = runtime.GOMAXPROCS(0), wantedLoops(o) // GOMAXPROCS respects the cgroup's CPU limit
	if o.MaxLoops > 0 && max(cpus, loops) > o.MaxLoops {
		cpus, loops = min(cpus, o.MaxLoops), min(loops, o.MaxLoops)
		o.Logf(logs.Warning, "The thread limit of this process reduces the number of event loops to %d. "+
			"To use more cores, raise 'ulimit -u', TasksMax or the container's process limit.", loops)
	}
	if o.OwnProcess {
		// Each loop occupies one of the Go scheduler's Ps, and so do a snapshot and the monitor of slow commands. The
		// goroutines that write and sync the AOF need another, because the loops wait for them.
		runtime.GOMAXPROCS(max(cpus, loops+background))
		thread.Spare.Store(true)
	}
	return cpus, loops
}

// background is how far GOMAXPROCS must exceed the number of loops. A larger value would let more GC workers run in
// parallel and take CPUs away from the loops.
const background = 3

// spareThreads returns how many threads detached commands may use, or -1 for no limit. They get the threads of the
// loops that MaxLoops allows but the server does not run, minus one for the monitor of slow commands.
func spareThreads(o *Options, loops int) int {
	if o.MaxLoops == 0 {
		return -1
	}
	return max(min(o.MaxLoops-loops, math.MaxInt16)*threadsPerLoop-1, 0)
}

// wantedLoops is how many event loops the server may use.
func wantedLoops(o *Options) int {
	if o.Config.IsGiven(config.IOThreads) { // Valkey's default, 1, means one loop only if it is set explicitly
		return int(o.Config.Int(config.IOThreads))
	}
	return usableCPUs()
}

// usableCPUs returns how many CPUs the process can use. A fractional cgroup limit is rounded up.
func usableCPUs() int {
	n := runtime.GOMAXPROCS(0) // this respects the cgroup's limit, but is never below 2
	if limit := cgroup.CPULimit(vfs.OS("")); limit > 0 {
		n = min(n, int(math.Ceil(limit)))
	}
	return n
}
