package proc

import (
	"errors"
	"maps"
	"path/filepath"
	"runtime"
	"testing"

	"sigrun/internal/sys/vfs"
)

func TestLimits(t *testing.T) {
	const limits, group = "/proc/self/limits", "/sys/fs/cgroup"
	const ours = "Uid:\t7\t7\nVmSize:\t    1000 kB\nThreads:\t5\n"
	type files = map[string]string
	for name, c := range map[string]struct {
		files          files
		threads, bytes int64
	}{
		"unknown": {nil, Unlimited, Unlimited},
		"unlimited": {
			files{limits: "Max processes  unlimited\nMax address space  unlimited\n", group + "/pids.max": "max\n"},
			Unlimited, Unlimited,
		},
		"ulimit": {files{limits: "Max processes  40  90\nMax address space  3024000  unlimited\n"}, 30, 2_000_000},
		"root":   {files{limits: "Max processes  8  8\n", selfStatus: "Uid:\t0\n"}, Unlimited, Unlimited},
		"cgroup": {files{group + "/pids.max": "20\n", group + "/pids.current": "8\n"}, 17, Unlimited},
	} {
		all := files{selfStatus: ours, "/proc/self/cgroup": "0::/a\n", "/proc/1/status": "Uid:\t0\nThreads:\t99\n",
			"/proc/2/status": ours, "/proc/3/status": "Uid:\t7\nThreads:\t10\n"}
		maps.Copy(all, c.files)
		fs := vfs.NewMem()
		for path, text := range all {
			err := errors.Join(fs.MkdirAll(filepath.Dir(path), 0o755),
				vfs.WriteFileAtomic(fs, path, []byte(text), 0o644))
			if err != nil {
				t.Fatal(err)
			}
		}
		if threads, bytes := Threads(fs), AddressSpace(fs); threads != c.threads || bytes != c.bytes {
			t.Errorf("%s: %d threads and %d bytes, want %d and %d", name, threads, bytes, c.threads, c.bytes)
		}
	}
}

func TestRaiseFileLimit(t *testing.T) {
	have, err := RaiseFileLimit(1)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := RaiseFileLimit(have); got != have || err != nil {
		t.Errorf("%d, %v; want %d", got, err, have)
	}
	if runtime.GOOS == "linux" {
		if got, err := RaiseFileLimit(1 << 40); got < have || err == nil {
			t.Errorf("%d, %v; want at least %d and why not more", got, err, have)
		}
	}
}
