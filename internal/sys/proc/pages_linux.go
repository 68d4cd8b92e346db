package proc

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/vfs"
)

// A nearly full container leaves the program's code only the last reserve. If that is not enough, the kernel kills
// nobody, but reads the code again and again, and the server all but stands still.

// onHeap tells where Go's heap is.
var onHeap = bytes.Repeat([]byte{0}, 1)

// eachMapping calls f with the addresses and the line of each of the process's mappings, in ascending order.
func eachMapping(f func(from, to uintptr, line string)) {
	maps, _ := vfs.ReadFile(vfs.OS(""), "/proc/self/maps") // an unreadable file has no lines
	for line := range strings.Lines(string(maps)) {
		var from, to uintptr
		if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err == nil {
			f(from, to, line)
		}
	}
}

func advise(from, to, advice uintptr) {
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, to-from, advice)
}

// ReadCodeSparingly has the code read a page at a time, since the pages around a needed one would push out others.
func ReadCodeSparingly() { readCodeSparingly() }

var readCodeSparingly = sync.OnceFunc(func() {
	program, _ := os.Readlink("/proc/self/exe")
	eachMapping(func(from, to uintptr, line string) {
		if strings.HasSuffix(line, " "+program+"\n") {
			advise(from, to, unix.MADV_RANDOM)
		}
	})
})

// SplitHeapPages frees the huge pages of which Go has returned a part. The container pays for all of such a page, which
// no count shows, and the kernel takes the code away before it takes that.
func SplitHeapPages() {
	mode, _ := vfs.ReadFile(vfs.OS(""), "/sys/kernel/mm/transparent_hugepage/enabled")
	if !bytes.Contains(mode, []byte("[always]")) {
		return
	}
	next := uintptr(unsafe.Pointer(&onHeap[0]))
	eachMapping(func(from, to uintptr, line string) {
		if from <= next && next < to && strings.Contains(line, " rw-p ") { // the heap grows in adjacent mappings
			advise(from, to, unix.MADV_NOHUGEPAGE)
			advise(from, to, unix.MADV_COLD)
			next = to
		}
	})
}
