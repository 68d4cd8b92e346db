//go:build !linux

package server

import (
	"runtime"

	"sigrun/internal/sys/cgroup"
	"sigrun/internal/telemetry/stats"
)

// machine describes the system, as far as Go knows it.
func machine() stats.Machine {
	return stats.Machine{
		OS:  runtime.GOOS + " " + runtime.GOARCH,
		RSS: func() (all, ofFiles int64) { return 0, 0 },
		CPU: cpuUsages,
	}
}

// readContainer knows of no container, nor the size of the machine.
func readContainer(*cgroup.MemoryReader) (c container, known bool) { return c, false }
