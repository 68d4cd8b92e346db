package proc

import (
	"bufio"
	"bytes"
	"os"
	"strconv"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/sys/vfs"
)

// A nearly full container leaves the program's code only the last reserve. If that is not enough, the kernel kills
// nobody, but reads the code again and again, and the server all but stands still.

// onHeap tells where Go's heap is.
var onHeap = bytes.Repeat([]byte{0}, 1)

// lineBuffers keep an idle server, which reads its mappings every second, from piling up garbage.
var lineBuffers = sync.Pool{New: func() any { return new([4 << 10]byte) }}

// eachLine calls f with a view of each line of a file. An unreadable file has no lines.
func eachLine(path string, f func(line []byte)) {
	file, err := vfs.Open(vfs.OS(""), path)
	if err != nil {
		return
	}
	defer file.Close()
	buf := lineBuffers.Get().(*[4 << 10]byte)
	defer lineBuffers.Put(buf)
	lines := bufio.NewScanner(file)
	lines.Buffer(buf[:], bufio.MaxScanTokenSize)
	for lines.Scan() {
		f(lines.Bytes())
	}
}

// eachMapping calls f with the addresses and the line of each of the process's mappings, in ascending order.
func eachMapping(f func(from, to uintptr, line []byte)) {
	eachLine("/proc/self/maps", func(line []byte) {
		addresses, _, _ := bytes.Cut(line, []byte(" "))
		first, second, _ := bytes.Cut(addresses, []byte("-"))
		from, errFrom := strconv.ParseUint(string(first), 16, 64)
		to, errTo := strconv.ParseUint(string(second), 16, 64)
		if errFrom == nil && errTo == nil {
			f(uintptr(from), uintptr(to), line)
		}
	})
}

func advise(from, to, advice uintptr) {
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, to-from, advice)
}

// ReadCodeSparingly has the code read a page at a time, since the pages around a needed one would push out others.
func ReadCodeSparingly() { readCodeSparingly() }

var readCodeSparingly = sync.OnceFunc(func() {
	program, _ := os.Readlink("/proc/self/exe")
	eachMapping(func(from, to uintptr, line []byte) {
		if bytes.HasSuffix(line, []byte(" "+program)) {
			advise(from, to, unix.MADV_RANDOM)
		}
	})
})

// SplitHeapPages frees the huge pages of which Go has returned a part. The container pays for all of such a page, which
// no count shows, and the kernel takes the code away before it takes that.
func SplitHeapPages() {
	always := false
	eachLine("/sys/kernel/mm/transparent_hugepage/enabled", func(modes []byte) {
		always = bytes.Contains(modes, []byte("[always]"))
	})
	if !always {
		return
	}
	next := uintptr(unsafe.Pointer(&onHeap[0]))
	eachMapping(func(from, to uintptr, line []byte) {
		// The heap grows in adjacent mappings.
		if from <= next && next < to && bytes.Contains(line, []byte(" rw-p ")) {
			advise(from, to, unix.MADV_NOHUGEPAGE)
			advise(from, to, unix.MADV_COLD)
			next = to
		}
	})
}
