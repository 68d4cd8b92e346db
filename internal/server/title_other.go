//go:build !linux

package server

// setTitle does nothing: without /proc/self/mem the command line cannot be changed.
func setTitle(string) error { return nil }
