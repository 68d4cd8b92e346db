//go:build unix

package vfs

import (
	"io"
	"os"
	"syscall"
)

// BelongsToAnotherUser reports whether a file has an owner other than the user of this process.
func BelongsToAnotherUser(info FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) != os.Geteuid()
}

// HandOver gives w, if that is a real file, to the owner of dir. Only root can, so for others it does nothing.
func HandOver(w io.Writer, dir FileInfo) error {
	f, isReal := w.(osFile)
	stat, ok := dir.Sys().(*syscall.Stat_t)
	if !isReal || !ok || os.Geteuid() != 0 || stat.Uid == 0 {
		return nil
	}
	return f.Chown(int(stat.Uid), int(stat.Gid))
}
