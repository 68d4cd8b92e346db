package server

import (
	"fmt"
	"math"
)

// The Go runtime crashes when the system refuses it a thread, so the server leaves a
// margin. A loop keeps one thread, and its processor may run on another meanwhile. The
// fixed threads serve the runtime, signals, background work and blocking system calls.
const (
	threadsPerLoop = 2
	fixedThreads   = 14
)

// LoopsFor returns how many event loops a process with that many threads can run, at least
// one. The error tells the operator which limits to raise.
func LoopsFor(threads int64) (int, error) {
	if need := int64(fixedThreads + threadsPerLoop); threads < need {
		return 0, fmt.Errorf("The system allows this process only %d threads, and Sigrun needs %d. "+
			"Raise 'ulimit -u', or LimitNPROC and TasksMax of the service, or the container's limit of processes.", threads, need)
	}
	return int(min((threads-fixedThreads)/threadsPerLoop, math.MaxInt32)), nil
}
