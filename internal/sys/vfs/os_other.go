//go:build !linux

package vfs

import "os"

// Flush syncs the file: there is no call that does less.
func (f osFile) Flush(int64, int64) error { return f.Sync() }

// DropCache does nothing: only Linux can make the next read of a file come from the disk.
func DropCache(File, int64, int64) {}

// syncData flushes f as thoroughly as the system can.
func syncData(f *os.File) error { return f.Sync() }

func (osFS) Available(string) int64 { return Unlimited }

func isInMemory(File) bool { return false }
