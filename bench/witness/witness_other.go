//go:build !linux

package witness

import (
	"sigrun/bench/host"
)

type monotonic struct{}

func newMonotonic() monotonic     { return monotonic{} }
func (monotonic) now() int64      { return 0 }
func outrank() (monotonic, error) { return monotonic{}, host.ErrNotLinux }
func unblock(int) error           { return host.ErrNotLinux }
