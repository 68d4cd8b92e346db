//go:build unix

package vfs

import (
	"os"
	"syscall"
)

// BelongsToAnotherUser reports whether a file has an owner other than the user of this process.
func BelongsToAnotherUser(info FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) != os.Geteuid()
}
