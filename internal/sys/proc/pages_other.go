//go:build !linux

package proc

// ReleaseStartupPages does nothing on this system.
func ReleaseStartupPages() {}
