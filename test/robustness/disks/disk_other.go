//go:build !linux

package disks

import "testing"

// QuickDir is a folder for many small files.
func QuickDir(t testing.TB, _ int64) string { return t.TempDir() }
