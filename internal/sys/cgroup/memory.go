package cgroup

import (
	"bytes"
	"math"
	"path"

	"sigrun/internal/base/num"
	"sigrun/internal/sys/vfs"
)

// Memory is what the groups of a process say about its memory.
type Memory struct {
	// Limit is in bytes; 0 if there is none, or none can be known. memory.high counts too: it kills nobody, but a
	// process without swap all but stands still above it.
	Limit int64
	// Confined is true if the process sees only a part of a tree of version 2, as in a container. The limits of the
	// groups above cannot be known then.
	Confined bool
	// StatFile is the path of memory.stat in the innermost group that has one, or "".
	StatFile string
	// ChargesSockets is true if the buffers of sockets count against the limit, as they do in version 2.
	ChargesSockets bool
}

// MemoryReader polls the memory controller. It reuses its buffer and its paths, because the garbage of an idle server
// stays resident for minutes. It is ready once FS is set, and belongs to one goroutine at a time.
type MemoryReader struct {
	FS vfs.FS

	buf    bytes.Buffer
	groups string       // the content of /proc/self/cgroup that files was made from
	files  []groupFiles // for each folder of foldersOf
}

// groupFiles are the paths in the folder of one group. A group has either max and high, or limit.
type groupFiles struct{ max, high, limit, stat string }

// unlimited is the threshold from which a limit counts as none. For "no limit", cgroup v1 reports MaxInt64 rounded down
// to the page size, which differs between machines.
const unlimited = math.MaxInt64 - 1<<20

// Read returns the present state. ok is false if no group can be read, as in a process that is out of descriptors.
func (r *MemoryReader) Read() (m Memory, ok bool) {
	r.findGroups()
	least := int64(math.MaxInt64)
	lower := func(limits ...int64) {
		for _, limit := range limits {
			if limit > 0 {
				least = min(least, limit)
			}
		}
	}
	for _, g := range r.files {
		hard, isVersion2 := r.number(g.max)
		high, _ := r.number(g.high)
		old, _ := r.number(g.limit)
		lower(hard, high, old)
		if m.StatFile != "" {
			continue
		}
		if stat, found := r.read(g.stat); found {
			m.StatFile, m.ChargesSockets = g.stat, isVersion2
			lower(field(stat, "hierarchical_memory_limit")) // version 1 includes ancestors that cannot be seen
		}
	}

	if least < unlimited {
		m.Limit = least
	}
	_, m.Confined = r.read(mount + "/memory.max") // the real root has no such file
	return m, r.files != nil
}

func (r *MemoryReader) findGroups() {
	groups, _ := r.read(self)
	if string(groups) == r.groups {
		return
	}
	r.groups, r.files = string(groups), nil
	for _, dir := range foldersOf(r.groups, "memory") {
		r.files = append(r.files, groupFiles{
			max: path.Join(dir, "memory.max"), high: path.Join(dir, "memory.high"),
			limit: path.Join(dir, "memory.limit_in_bytes"), stat: path.Join(dir, "memory.stat"),
		})
	}
}

// Charged returns the bytes that count against a group's limit, belong to no process and cannot be reclaimed: the
// buffers of sockets, and files on a tmpfs. statFile is Memory.StatFile.
func (r *MemoryReader) Charged(statFile string) int64 {
	stat, _ := r.read(statFile)
	return field(stat, "sock") + field(stat, "shmem")
}

// read returns the content of a file, which is valid until the next read.
func (r *MemoryReader) read(file string) (text []byte, ok bool) {
	f, err := vfs.Open(r.FS, file)
	if err != nil {
		return nil, false
	}
	defer f.Close()
	r.buf.Reset()
	if _, err := r.buf.ReadFrom(f); err != nil {
		return nil, false
	}
	return r.buf.Bytes(), true
}

// number returns the integer in a file, or 0 if the file holds anything else, such as "max".
func (r *MemoryReader) number(file string) (n int64, found bool) {
	text, found := r.read(file)
	n, _ = num.ParseInt(bytes.TrimSpace(text))
	return n, found
}

// field returns a number from a text of "name number" lines, or 0 if it has no such line.
func field(text []byte, name string) int64 {
	for line := range bytes.Lines(text) {
		if word, value, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" ")); string(word) == name {
			n, _ := num.ParseInt(value)
			return n
		}
	}
	return 0
}
