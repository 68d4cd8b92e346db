//go:build !linux

package proc

import "syscall"

// Die does nothing: only on Linux can this package restore a signal's default action.
func Die(syscall.Signal) {}
