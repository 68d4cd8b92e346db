// Package cgroup reads the memory and CPU limits of the process's Linux control groups,
// in version 1 or 2.
//
//	version 2   /sys/fs/cgroup/PATH/memory.max and memory.high
//	            /sys/fs/cgroup/PATH/cpu.max
//	version 1   /sys/fs/cgroup/memory/PATH/memory.limit_in_bytes
//	            /sys/fs/cgroup/cpu/PATH/cpu.cfs_quota_us and cpu.cfs_period_us
//
// PATH comes from /proc/self/cgroup. A limit applies to all groups below it, so the
// lowest one on the way to the root wins. A container may see the host's PATH while its
// own group is mounted as the root. Only the root exists then, and it has the right
// limit.
package cgroup

import (
	"math"
	"path"
	"slices"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/sys/vfs"
)

const (
	self  = "/proc/self/cgroup"
	mount = "/sys/fs/cgroup"
)

// CPULimit is how many CPUs the process may keep busy, such as 1.5; 0 if there is no
// limit, or none can be known.
func CPULimit(fs vfs.FS) float64 {
	least := math.Inf(1)
	for _, dir := range folders(fs, "cpu") {
		n := numbers(fs, dir, "cpu.max") // quota and period, in microseconds
		if len(n) == 0 {
			n = append(numbers(fs, dir, "cpu.cfs_quota_us"), numbers(fs, dir, "cpu.cfs_period_us")...)
		}
		if len(n) == 2 && n[0] > 0 && n[1] > 0 {
			least = min(least, float64(n[0])/float64(n[1]))
		}
	}
	if math.IsInf(least, 1) {
		return 0
	}
	return least
}

// TasksLeft returns how many more threads and processes pids.max allows, or math.MaxInt64
// if there is no known limit.
func TasksLeft(fs vfs.FS) int64 {
	least := int64(math.MaxInt64)
	for _, dir := range folders(fs, "pids") {
		if n := append(numbers(fs, dir, "pids.max"), numbers(fs, dir, "pids.current")...); len(n) == 2 {
			least = min(least, n[0]-n[1])
		}
	}
	return least
}

// folders returns the directories whose limits for a controller may apply to the process: its cgroup and all ancestors.
func folders(fs vfs.FS, controller string) []string {
	groups, _ := vfs.ReadFile(fs, self) // an unreadable file names no group
	return foldersOf(string(groups), controller)
}

// foldersOf is folders for a given content of /proc/self/cgroup.
func foldersOf(groups, controller string) (dirs []string) {
	for line := range strings.Lines(groups) {
		// Each line is "hierarchy-ID:controllers:path".
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3)
		switch {
		case len(fields) != 3:
		case fields[1] == "":
			dirs = appendUpwards(dirs, mount, fields[2])
		case slices.Contains(strings.Split(fields[1], ","), controller):
			dirs = appendUpwards(dirs, mount+"/"+controller, fields[2])
		}
	}
	return dirs
}

// appendUpwards appends the folders from that of a group to the root of its tree.
func appendUpwards(dirs []string, root, group string) []string {
	for dir := path.Clean("/" + group); ; dir = path.Dir(dir) {
		dirs = append(dirs, path.Join(root, dir))
		if dir == "/" {
			return dirs
		}
	}
}

// numbers parses a file of integers. It returns nil if the file is unreadable or holds anything else, such as "max".
func numbers(fs vfs.FS, dir, name string) (list []int64) {
	text, err := vfs.ReadFile(fs, path.Join(dir, name))
	if err != nil {
		return nil
	}
	for word := range strings.FieldsSeq(string(text)) {
		n, ok := num.ParseInt([]byte(word))
		if !ok {
			return nil
		}
		list = append(list, n)
	}
	return list
}
