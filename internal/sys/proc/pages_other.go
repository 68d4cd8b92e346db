//go:build !linux

package proc

// ReadCodeSparingly does nothing: only Linux has containers.
func ReadCodeSparingly() {}

// SplitHeapPages does nothing: only Linux has containers.
func SplitHeapPages() {}
