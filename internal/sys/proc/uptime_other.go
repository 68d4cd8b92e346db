//go:build !linux && !darwin

package proc

import (
	"time"

	"sigrun/internal/base/clock"
)

// Uptime reads a monotonic clock. On Windows it goes on while the machine is suspended. The result is above 0.
func Uptime() time.Duration { return time.Duration(clock.Real.Mono()) + 1 }
