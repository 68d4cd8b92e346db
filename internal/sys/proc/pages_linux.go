package proc

import (
	"fmt"
	"strings"
	"syscall"

	"sigrun/internal/sys/vfs"
)

// ReleaseStartupPages unmaps the program's code and constants. Initialization touches
// megabytes of them that a running server never needs. They stay in the page cache, where
// the kernel can reclaim them cheaply, and those in use come back with a minor fault.
func ReleaseStartupPages() {
	var from, to uintptr
	for line := range strings.Lines(read(vfs.OS(""), "/proc/self/smaps")) {
		if first, _, _ := strings.Cut(line, " "); !strings.HasSuffix(first, ":") {
			from, to = readOnlyFile(line)
		}
		// Anonymous pages hold relocations or a debugger's breakpoints, which would be lost.
		if changed, ok := field(line, "Anonymous:"); ok && changed == 0 && from < to {
			_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, from, to-from, syscall.MADV_DONTNEED)
		}
	}
}

// readOnlyFile returns the addresses in a mapping's headline, or zeros unless it is a
// read-only view of a file.
func readOnlyFile(headline string) (from, to uintptr) {
	var mode string
	_, err := fmt.Sscanf(headline, "%x-%x %s", &from, &to, &mode)
	if err != nil || mode != "r-xp" && mode != "r--p" || !strings.Contains(headline, " /") {
		return 0, 0
	}
	return from, to
}
