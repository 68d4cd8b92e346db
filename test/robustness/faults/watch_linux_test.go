package faults

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

// watch calls hit, once, as soon as the name of a file in dir is made, changed or
// removed and wanted says that it is the one. It returns a function that ends the
// watch.
func watch(t testing.TB, dir string, wanted func(name string, mask uint32) bool, hit func()) (stop func()) {
	t.Helper()
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	testkit.NoError(t, err)
	_, err = unix.InotifyAddWatch(fd, dir, unix.IN_CREATE|unix.IN_MOVED_TO|unix.IN_DELETE)
	testkit.NoError(t, err)
	events := os.NewFile(uintptr(fd), "inotify")
	done := make(chan struct{})
	go func() {
		defer close(done)
		buf := make([]byte, 64<<10)
		for {
			n, err := events.Read(buf)
			if err != nil {
				return // stop has closed it
			}
			for rest := buf[:n]; len(rest) >= unix.SizeofInotifyEvent; {
				mask, length := binary.NativeEndian.Uint32(rest[4:]), binary.NativeEndian.Uint32(rest[12:])
				end := unix.SizeofInotifyEvent + int(length)
				name := strings.TrimRight(string(rest[unix.SizeofInotifyEvent:end]), "\x00")
				if wanted(name, mask) {
					hit()
					return
				}
				rest = rest[end:]
			}
		}
	}()
	return func() {
		_ = events.Close()
		<-done
	}
}
