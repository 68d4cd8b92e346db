// Package cgroup reads the memory and CPU limits of the process's Linux control groups,
// in version 1 or 2.
//
//	version 2   /sys/fs/cgroup/PATH/memory.max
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

// MemoryLimit is the limit of memory in bytes; 0 if there is none, or none can be
// known.
func MemoryLimit(fs vfs.FS) int64 {
	least := int64(math.MaxInt64)
	for _, dir := range folders(fs, "memory") {
		for _, name := range []string{"memory.max", "memory.limit_in_bytes"} {
			if n := numbers(fs, dir, name); len(n) > 0 && n[0] > 0 {
				least = min(least, n[0])
			}
		}
	}
	if least >= unlimited {
		return 0
	}
	return least
}

// StatFile returns the path of memory.stat in the innermost group that has one, or "".
func StatFile(fs vfs.FS) string {
	for _, dir := range folders(fs, "memory") {
		if _, err := fs.Stat(path.Join(dir, "memory.stat")); err == nil {
			return path.Join(dir, "memory.stat")
		}
	}
	return ""
}

// Charged returns the bytes that count against a group's limit, belong to no process and cannot be reclaimed: the
// buffers of sockets, which only version 2 charges, and files on a tmpfs. statFile is the result of StatFile.
func Charged(fs vfs.FS, statFile string) (bytes int64) {
	text, _ := vfs.ReadFile(fs, statFile) // an unreadable file has no lines
	for line := range strings.Lines(string(text)) {
		if name, value, _ := strings.Cut(strings.TrimSpace(line), " "); name == "sock" || name == "shmem" {
			n, _ := num.ParseInt([]byte(value))
			bytes += n
		}
	}
	return bytes
}

// unlimited is the threshold from which a limit counts as none. For "no limit", cgroup v1 reports MaxInt64 rounded down
// to the page size, which differs between machines.
const unlimited = math.MaxInt64 - 1<<20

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
func folders(fs vfs.FS, controller string) (dirs []string) {
	groups, err := vfs.ReadFile(fs, self)
	if err != nil {
		return nil
	}
	for line := range strings.Lines(string(groups)) {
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
