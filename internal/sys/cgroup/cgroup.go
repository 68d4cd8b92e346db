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

// MemoryLimit is the limit of memory in bytes; 0 if there is none, or none can be known. memory.high kills nobody, but
// a process without swap all but stands still above it.
func MemoryLimit(fs vfs.FS) int64 {
	least := int64(math.MaxInt64)
	for _, dir := range folders(fs, "memory") {
		for _, name := range []string{"memory.max", "memory.high", "memory.limit_in_bytes"} {
			if n := numbers(fs, dir, name); len(n) > 0 && n[0] > 0 {
				least = min(least, n[0])
			}
		}
	}
	// Version 1 also tells the limit of ancestors that the container cannot see.
	if n := fields(fs, StatFile(fs), "hierarchical_memory_limit")[0]; n > 0 {
		least = min(least, n)
	}
	if least >= unlimited {
		return 0
	}
	return least
}

// Readable reports whether the files can be read at all. A process that is out of descriptors sees no limit.
func Readable(fs vfs.FS) bool { return folders(fs, "memory") != nil }

// Confined reports whether the process sees only a part of a tree of version 2, as in a container. The limits of the
// groups above cannot be known then.
func Confined(fs vfs.FS) bool {
	_, err := fs.Stat(path.Join(mount, "memory.max")) // the real root has no such file
	return err == nil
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

// ChargesSockets reports whether the buffers of sockets count against a group's limit, as they do in version 2.
// statFile is the result of StatFile.
func ChargesSockets(fs vfs.FS, statFile string) bool {
	_, err := fs.Stat(path.Join(path.Dir(statFile), "memory.max"))
	return statFile != "" && err == nil
}

// Charged returns the bytes that count against a group's limit, belong to no process and cannot be reclaimed: the
// buffers of sockets, and files on a tmpfs. statFile is the result of StatFile.
func Charged(fs vfs.FS, statFile string) int64 {
	bytes := fields(fs, statFile, "sock", "shmem")
	return bytes[0] + bytes[1]
}

// fields returns numbers from a file of "name number" lines, and 0 for each that it lacks.
func fields(fs vfs.FS, file string, names ...string) []int64 {
	values := make([]int64, len(names))
	text, _ := vfs.ReadFile(fs, file) // an unreadable file has no lines
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if i := slices.Index(names, name); i >= 0 {
			values[i], _ = num.ParseInt([]byte(value))
		}
	}
	return values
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
