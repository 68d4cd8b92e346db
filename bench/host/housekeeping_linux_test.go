package host

import (
	"testing"

	"golang.org/x/sys/unix"
)

// A thread of the kernel is told from a program of the same name, and one that may be moved
// is back where it was at the end.
func TestKernelThreads(t *testing.T) {
	if ids := kernelThreads([]string{"bench.test"}); len(ids) != 0 {
		t.Errorf("kernelThreads with this test's name = %v, want none", ids)
	}
	before := map[int]unix.CPUSet{}
	for _, pid := range kernelThreads(reclaimers) {
		before[pid] = affinity(t, pid)
	}
	back := SendReclaimers([]int{0})
	back()
	for pid, home := range before {
		if affinity(t, pid) != home {
			t.Errorf("the CPU affinity of thread %d was not restored", pid)
		}
	}
}

func affinity(t *testing.T, pid int) unix.CPUSet {
	t.Helper()
	var set unix.CPUSet
	if err := unix.SchedGetaffinity(pid, &set); err != nil {
		t.Fatal(err)
	}
	return set
}
