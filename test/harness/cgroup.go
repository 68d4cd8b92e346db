package harness

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/testkit"
)

const (
	// CgroupMount is the folder of the root cgroup.
	CgroupMount  = "/sys/fs/cgroup"
	cgroupPrefix = "sigrun-test-" // followed by the process ID of the test
)

// Cgroup is the folder of a memory cgroup.
type Cgroup string

// CheckCgroups returns why this machine cannot hold a server to a limit, or nil.
func CheckCgroups() error {
	g, err := makeCgroup(1 << 30)
	if err != nil {
		return fmt.Errorf("a memory cgroup, which needs root: %w", err)
	}
	if err := os.Remove(string(g)); err != nil {
		return err
	}
	kind, err := exec.Command("stat", "-f", "-c", "%T", os.TempDir()).Output()
	if string(kind) == "tmpfs\n" {
		return errors.New("files in a tmpfs count as the server's memory: set TMPDIR to a folder on a disk")
	}
	return err
}

// NewCgroup returns a cgroup without swap, which is removed when the test ends.
func NewCgroup(t testing.TB, limit int) Cgroup {
	t.Helper()
	g, err := makeCgroup(limit)
	testkit.NoError(t, err)
	t.Cleanup(func() {
		// The kernel may still be taking the last process apart.
		testkit.Eventually(t, "the removal of "+string(g), func() bool { return os.Remove(string(g)) == nil })
	})
	return g
}

func makeCgroup(limit int) (Cgroup, error) {
	parent, err := parentCgroup()
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(string(parent), fmt.Sprint(cgroupPrefix, os.Getpid(), "-"))
	if err != nil {
		return "", err
	}
	if err := Cgroup(dir).SetLimit(limit); err != nil {
		return "", errors.Join(err, os.Remove(dir))
	}
	return Cgroup(dir), nil
}

// parentCgroup returns the cgroup below which the servers get theirs.
var parentCgroup = sync.OnceValues(func() (Cgroup, error) {
	parent, err := findParent()
	if err == nil {
		parent.removeOrphans()
	}
	return parent, err
})

// findParent prefers our own cgroup, whose limits then still apply. In version 2, a group that has processes cannot
// pass a controller on, so it takes the nearest ancestor that does.
func findParent() (Cgroup, error) {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	unified := CgroupMount
	for line := range strings.Lines(string(text)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, path, _ := strings.Cut(rest, ":")
		if slices.Contains(strings.Split(controllers, ","), "memory") {
			return Cgroup(filepath.Join(CgroupMount, "memory", path)), nil
		}
		if controllers == "" {
			unified = filepath.Join(CgroupMount, path)
		}
	}
	for dir := unified; strings.HasPrefix(dir, CgroupMount); dir = filepath.Dir(dir) {
		if slices.Contains(Cgroup(dir).words("cgroup.subtree_control"), "memory") {
			return Cgroup(dir), nil
		}
	}
	return "", fmt.Errorf("no cgroup from %s upwards passes the memory controller on", unified)
}

// removeOrphans removes the cgroups that an interrupted test has left behind.
func (g Cgroup) removeOrphans() {
	dirs, _ := filepath.Glob(g.File(cgroupPrefix + "*")) // the pattern is valid
	for _, dir := range dirs {
		pid, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(dir), cgroupPrefix), "-")
		if _, err := os.Stat("/proc/" + pid); errors.Is(err, fs.ErrNotExist) {
			_ = os.Remove(dir) // another run may be quicker
		}
	}
}

// SetLimit sets the limit in bytes, and allows no swap.
func (g Cgroup) SetLimit(limit int) error {
	memory, swap, noSwap := "memory.limit_in_bytes", "memory.memsw.limit_in_bytes", limit
	if g.IsV2() {
		memory, swap, noSwap = "memory.max", "memory.swap.max", 0
	}
	if err := g.Write(memory, limit); err != nil {
		return err
	}
	if g.has(swap) {
		return g.Write(swap, noSwap)
	}
	if Cgroup("/proc").field("meminfo", "SwapTotal:") == 0 {
		return nil
	}
	return errors.New("the machine has swap, and the kernel cannot limit it")
}

// RemoveLimit undoes SetLimit.
func (g Cgroup) RemoveLimit() error {
	if g.IsV2() {
		return os.WriteFile(g.File("memory.max"), []byte("max"), 0o644)
	}
	_ = g.Write("memory.memsw.limit_in_bytes", -1) // the file may not exist
	return g.Write("memory.limit_in_bytes", -1)
}

// Confine returns k with its process in the cgroup from the first instruction on.
func (g Cgroup) Confine(k Kind) Kind {
	command := k.Command
	k.Command = func(t testing.TB) []string {
		return append([]string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, g.File("cgroup.procs")}, command(t)...)
	}
	return k
}

// Kills counts the processes that the kernel has killed for lack of memory.
func (g Cgroup) Kills() int {
	if g.IsV2() {
		return g.field("memory.events", "oom_kill")
	}
	return g.field("memory.oom_control", "oom_kill")
}

// Used returns the bytes that the kernel cannot reclaim. Only version 2 includes the buffers of sockets.
func (g Cgroup) Used() int {
	shared := g.field("memory.stat", "shmem")
	if g.IsV2() {
		return g.number("memory.current") - g.field("memory.stat", "file") + shared
	}
	return g.field("memory.stat", "rss") + shared + g.number("memory.kmem.usage_in_bytes")
}

// IsV2 reports whether the cgroup is of version 2.
func (g Cgroup) IsV2() bool { return g.has("memory.max") }

// File returns the path of one of the files.
func (g Cgroup) File(name string) string { return filepath.Join(string(g), name) }

func (g Cgroup) has(name string) bool {
	_, err := os.Stat(g.File(name))
	return err == nil
}

// Write writes a number to one of the files.
func (g Cgroup) Write(name string, n int) error {
	return os.WriteFile(g.File(name), []byte(strconv.Itoa(n)), 0o644)
}

// words returns the words of a file. A missing file has none.
func (g Cgroup) words(name string) []string {
	text, _ := os.ReadFile(g.File(name))
	return strings.Fields(string(text))
}

// number reads a file that holds one number, or returns 0.
func (g Cgroup) number(name string) int { return atoi(strings.Join(g.words(name), "")) }

// field reads a number from a file of "key value" lines, or returns 0.
func (g Cgroup) field(name, key string) int {
	words := g.words(name)
	if i := slices.Index(words, key); i >= 0 {
		return atoi(words[i+1])
	}
	return 0
}

// atoi returns 0 for anything but a number.
func atoi(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}
