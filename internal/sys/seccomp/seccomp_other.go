//go:build !linux

package seccomp

// EnableProbes does nothing: only Linux has such filters.
func EnableProbes() {}

// Allows reports true: only Linux has such filters.
func Allows(Call) bool { return true }
