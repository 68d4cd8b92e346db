//go:build !unix

package server

import "sigrun/internal/telemetry/stats"

// cpuUsages returns zeros, because CPU times are not available on this platform.
func cpuUsages() stats.Usages { return stats.Usages{} }

// alive is nil, because there is no check for whether a process exists on this platform.
var alive func(pid int) bool
