package host

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// reclaimers are threads of the kernel that look for memory to give back, for the whole
// machine and whatever the servers do. They may hold a core for 10 ms at a stretch.
var reclaimers = []string{"kdamond", "kswapd"}

// SendReclaimers has them work on the cores of the generator, who sees for how long he was away,
// and returns what sends them back. Without the right to move them they stay, and so they do
// when they are bound to where they are.
func SendReclaimers(cores []int) (back func()) {
	homes := map[int]unix.CPUSet{}
	for _, pid := range kernelThreads(reclaimers) {
		var home unix.CPUSet
		if unix.SchedGetaffinity(pid, &home) == nil && unix.SchedSetaffinity(pid, coreSet(cores)) == nil {
			homes[pid] = home
		}
	}
	return func() {
		for pid, home := range homes {
			_ = unix.SchedSetaffinity(pid, &home) // it has ended
		}
	}
}

// kernelThreads returns the ids of the kernel's threads with names that begin so.
func kernelThreads(names []string) []int {
	const kernel = "2"                             // the parent of all of them
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is well formed
	var ids []int
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue // it has ended
		}
		head, rest, _ := bytes.Cut(text, []byte(") "))
		id, comm, _ := strings.Cut(string(head), " (")
		fields := bytes.Fields(rest) // state, parent, …
		if len(fields) < 2 || string(fields[1]) != kernel {
			continue
		}
		for _, name := range names {
			if pid, err := strconv.Atoi(id); err == nil && strings.HasPrefix(comm, name) {
				ids = append(ids, pid)
			}
		}
	}
	return ids
}
