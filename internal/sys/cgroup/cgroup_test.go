package cgroup

import (
	"errors"
	"path"
	"strings"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

func TestMemoryLimit(t *testing.T) {
	const v1 = "/sys/fs/cgroup/memory"
	for _, c := range []struct {
		name  string
		files map[string]string
		want  int64
	}{
		{"no Linux", nil, 0},
		{"version 2, a container", map[string]string{self: "0::/\n", mount + "/memory.max": "536870912\n"}, 512 << 20},
		{"version 2, no limit", map[string]string{self: "0::/\n", mount + "/memory.max": "max\n"}, 0},
		{"version 2, the host's root", map[string]string{self: "0::/\n"}, 0},
		{"version 2, a unit in a slice", map[string]string{
			self: "0::/a.slice/b.service\n", mount + "/a.slice/b.service/memory.max": "max\n",
			mount + "/a.slice/memory.max": "1000000\n",
		}, 1000000},
		{"version 2, the least of several", map[string]string{
			self: "0::/a/b\n", mount + "/a/b/memory.max": "3000000\n", mount + "/a/memory.max": "2000000\n",
			mount + "/memory.max": "9000000\n",
		}, 2000000},
		{
			"version 1, a container",
			map[string]string{
				self: "5:cpu,cpuacct:/x\n4:memory:/docker/1234\n", v1 + "/memory.limit_in_bytes": "268435456\n",
			},
			256 << 20,
		},
		{"version 1, on the host", map[string]string{
			self: "4:memory:/a/b\n0::/a/b\n", v1 + "/a/b/memory.limit_in_bytes": "9223372036854771712\n",
			v1 + "/a/memory.limit_in_bytes": "1000000\n",
		}, 1000000},
		{
			"version 1, no limit",
			map[string]string{self: "4:memory:/\n", v1 + "/memory.limit_in_bytes": "9223372036854771712\n"}, 0,
		},
		{
			"version 1, large pages",
			map[string]string{self: "4:memory:/\n", v1 + "/memory.limit_in_bytes": "9223372036854710272\n"}, 0,
		},
		{
			"memory with another controller",
			map[string]string{self: "4:pids,memory:/\n", v1 + "/memory.limit_in_bytes": "4096\n"}, 4096,
		},
		{
			"a controller of another name",
			map[string]string{self: "4:hugememory:/\n", v1 + "/memory.limit_in_bytes": "4096\n"}, 0,
		},
		{
			"both versions",
			map[string]string{
				self: "4:memory:/\n0::/\n", v1 + "/memory.limit_in_bytes": "8192\n", mount + "/memory.max": "4096\n",
			},
			4096,
		},
		{
			"upwards out of the tree",
			map[string]string{self: "0::/../../x\n", "/sys/memory.max": "1\n", mount + "/memory.max": "4096\n"}, 4096,
		},
		{"version 2, a lower memory.high", map[string]string{
			self: "0::/a\n", mount + "/a/memory.max": "8192\n", mount + "/memory.high": "4096\n",
		}, 4096},
		{"version 1, a hidden ancestor", map[string]string{
			self: "4:memory:/ecs/task/1234\n", v1 + "/memory.limit_in_bytes": "9223372036854771712\n",
			v1 + "/memory.stat": "rss 1\nhierarchical_memory_limit 4096\n",
		}, 4096},
		{"rubbish", map[string]string{self: "x\n0\n0:\n::\n", mount + "/memory.max": "-5\n"}, 0},
	} {
		r := MemoryReader{FS: files(t, c.files)}
		if got, _ := r.Read(); got.Limit != c.want {
			t.Errorf("%s: %d, want %d", c.name, got.Limit, c.want)
		}
	}
}

func TestCPULimit(t *testing.T) {
	const v1 = "/sys/fs/cgroup/cpu"
	for _, c := range []struct {
		name  string
		files map[string]string
		want  float64
	}{
		{"no Linux", nil, 0},
		{"version 2", map[string]string{self: "0::/\n", mount + "/cpu.max": "150000 100000\n"}, 1.5},
		{"version 2, no limit", map[string]string{self: "0::/\n", mount + "/cpu.max": "max 100000\n"}, 0},
		{"version 2, the least of several", map[string]string{
			self: "0::/a/b\n", mount + "/a/b/cpu.max": "max 100000\n", mount + "/a/cpu.max": "50000 100000\n",
			mount + "/cpu.max": "400000 100000\n",
		}, 0.5},
		{
			"version 1",
			map[string]string{
				self: "5:cpu,cpuacct:/x\n", v1 + "/x/cpu.cfs_quota_us": "200000\n",
				v1 + "/x/cpu.cfs_period_us": "50000\n",
			},
			4,
		},
		{
			"version 1, no limit",
			map[string]string{
				self: "5:cpu,cpuacct:/\n", v1 + "/cpu.cfs_quota_us": "-1\n", v1 + "/cpu.cfs_period_us": "100000\n",
			},
			0,
		},
		{"rubbish", map[string]string{self: "0::/\n", mount + "/cpu.max": "7\n"}, 0},
	} {
		if got := CPULimit(files(t, c.files)); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// files returns an in-memory file system with these files.
func files(t *testing.T, texts map[string]string) vfs.FS {
	fs := vfs.NewMem()
	for name, text := range texts {
		err := errors.Join(fs.MkdirAll(path.Dir(name), 0o755), vfs.WriteFileAtomic(fs, name, []byte(text), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	return fs
}

func TestCharged(t *testing.T) {
	r := MemoryReader{FS: files(t, map[string]string{
		self:                     "0::/a/b\n",
		mount + "/a/memory.max":  "8192\n",
		mount + "/a/memory.stat": "anon 1\nfile 20\nsock 300\nshmem_thp 50000\nshmem 4000\n",
		mount + "/memory.stat":   "sock 600000\n",
	})}
	m, _ := r.Read()
	if got := r.Charged(m.StatFile); got != 4300 || !m.ChargesSockets {
		t.Errorf("got %d with %+v, want 4300 and charged sockets", got, m)
	}
	r.FS = files(t, nil)
	if m, ok := r.Read(); ok || r.Charged(m.StatFile) != 0 {
		t.Errorf("got %+v and %v without a cgroup", m, ok)
	}
}

func TestReaderFollowsChanges(t *testing.T) {
	var r MemoryReader
	const a, b = mount + "/a/memory.", mount + "/b/memory."
	for _, step := range []struct {
		name  string
		files map[string]string
		want  Memory
	}{
		{
			"no limit", map[string]string{self: "0::/a\n", a + "max": "max\n", a + "stat": ""},
			Memory{StatFile: a + "stat", ChargesSockets: true},
		},
		{
			"a first limit", map[string]string{self: "0::/a\n", a + "max": "4096\n", a + "stat": ""},
			Memory{Limit: 4096, StatFile: a + "stat", ChargesSockets: true},
		},
		{
			"another group",
			map[string]string{self: "0::/b\n", a + "max": "4096\n", b + "max": "8192\n", b + "stat": ""},
			Memory{Limit: 8192, StatFile: b + "stat", ChargesSockets: true},
		},
		{
			"a container without a limit",
			map[string]string{self: "0::/\n", mount + "/memory.max": "max\n", mount + "/memory.stat": ""},
			Memory{Confined: true, StatFile: mount + "/memory.stat", ChargesSockets: true},
		},
	} {
		r.FS = files(t, step.files)
		if got, ok := r.Read(); !ok || got != step.want {
			t.Errorf("%s: got %+v and %v, want %+v", step.name, got, ok, step.want)
		}
	}
}

func TestPollingMakesLittleGarbage(t *testing.T) {
	stat := strings.Repeat("a_counter 123456789\n", 200)
	r := MemoryReader{FS: files(t, map[string]string{
		self: "0::/\n", mount + "/memory.max": "4096\n", mount + "/memory.stat": stat,
	})}
	const polls = 100
	allocated := testkit.Allocated(func() {
		for range polls {
			m, _ := r.Read()
			r.Charged(m.StatFile)
		}
	})
	if perPoll := int(allocated) / polls; perPoll >= len(stat) {
		t.Errorf("a poll allocates %d bytes, want fewer than the %d of memory.stat", perPoll, len(stat))
	}
}
