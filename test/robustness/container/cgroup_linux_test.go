package container

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	cgroupMount  = "/sys/fs/cgroup"
	cgroupPrefix = "sigrun-test-" // followed by the process ID of the test
	noVersion2   = "needs cgroup v2, which `make test-all PARTS=cgroup2` has"
)

// cgroup is the folder of a memory cgroup.
type cgroup string

// needCgroups reports the test as not run unless this machine can hold a server to a limit.
func needCgroups(t *testing.T) {
	t.Helper()
	testkit.SkipUnderRace(t, "its shadow memory fits in no container")
	g, err := makeCgroup(256 * mb)
	if err != nil {
		testkit.NotRun(t, fmt.Errorf("a memory cgroup, which needs root: %w", err))
	}
	testkit.NoError(t, os.Remove(string(g)))

	var disk unix.Statfs_t
	testkit.NoError(t, unix.Statfs(os.TempDir(), &disk))
	if disk.Type == unix.TMPFS_MAGIC {
		testkit.NotRun(t, errors.New("files in a tmpfs count as the server's memory: set TMPDIR to a folder on a disk"))
	}
}

// needVersion2 skips a test of what version 1 does not have.
func needVersion2(t *testing.T) {
	t.Helper()
	needCgroups(t)
	if !newCgroup(t, 256*mb).isV2() {
		t.Skip(noVersion2)
	}
}

// newCgroup returns a cgroup without swap, which is removed when the test ends.
func newCgroup(t testing.TB, limit int) cgroup {
	t.Helper()
	g, err := makeCgroup(limit)
	testkit.NoError(t, err)
	t.Cleanup(func() {
		// The kernel may still be taking the last process apart.
		testkit.Eventually(t, "the removal of "+string(g), func() bool { return os.Remove(string(g)) == nil })
	})
	return g
}

func makeCgroup(limit int) (cgroup, error) {
	parent, err := parentCgroup()
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(string(parent), fmt.Sprint(cgroupPrefix, os.Getpid(), "-"))
	if err != nil {
		return "", err
	}
	if err := cgroup(dir).setLimit(limit); err != nil {
		return "", errors.Join(err, os.Remove(dir))
	}
	return cgroup(dir), nil
}

// parentCgroup returns the cgroup below which the servers get theirs.
var parentCgroup = sync.OnceValues(func() (cgroup, error) {
	parent, err := findParent()
	if err == nil {
		parent.removeOrphans()
	}
	return parent, err
})

// findParent prefers our own cgroup, whose limits then still apply. In version 2, a group that has processes cannot
// pass a controller on, so it takes the nearest ancestor that does.
func findParent() (cgroup, error) {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	unified := cgroupMount
	for line := range strings.Lines(string(text)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, path, _ := strings.Cut(rest, ":")
		if slices.Contains(strings.Split(controllers, ","), "memory") {
			return cgroup(filepath.Join(cgroupMount, "memory", path)), nil
		}
		if controllers == "" {
			unified = filepath.Join(cgroupMount, path)
		}
	}
	for dir := unified; strings.HasPrefix(dir, cgroupMount); dir = filepath.Dir(dir) {
		if slices.Contains(cgroup(dir).words("cgroup.subtree_control"), "memory") {
			return cgroup(dir), nil
		}
	}
	return "", fmt.Errorf("no cgroup from %s upwards passes the memory controller on", unified)
}

// cgroupOf returns the cgroup of a process, in version 2.
func cgroupOf(t testing.TB, pid int) cgroup {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	testkit.NoError(t, err)
	return cgroup(cgroupMount + strings.TrimPrefix(strings.TrimSpace(string(text)), "0::"))
}

// removeOrphans removes the cgroups that an interrupted run of this suite has left behind.
func (g cgroup) removeOrphans() {
	dirs, _ := filepath.Glob(g.file(cgroupPrefix + "*")) // the pattern is valid
	for _, dir := range dirs {
		pid, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(dir), cgroupPrefix), "-")
		if _, err := os.Stat("/proc/" + pid); errors.Is(err, fs.ErrNotExist) {
			_ = os.Remove(dir) // another run may be quicker
		}
	}
}

func (g cgroup) setLimit(limit int) error {
	memory, swap, noSwap := "memory.limit_in_bytes", "memory.memsw.limit_in_bytes", limit
	if g.isV2() {
		memory, swap, noSwap = "memory.max", "memory.swap.max", 0
	}
	if err := g.write(memory, limit); err != nil {
		return err
	}
	if g.has(swap) {
		return g.write(swap, noSwap)
	}
	var machine unix.Sysinfo_t
	if err := unix.Sysinfo(&machine); err != nil || machine.Totalswap == 0 {
		return err
	}
	return errors.New("the machine has swap, and the kernel cannot limit it")
}

// removeLimit undoes setLimit.
func (g cgroup) removeLimit() error {
	if g.isV2() {
		return os.WriteFile(g.file("memory.max"), []byte("max"), 0o644)
	}
	_ = g.write("memory.memsw.limit_in_bytes", -1) // the file may not exist
	return g.write("memory.limit_in_bytes", -1)
}

// confine returns k with its process in the cgroup from the first instruction on.
func (g cgroup) confine(k harness.Kind) harness.Kind {
	command := k.Command
	k.Command = func(t testing.TB) []string {
		return append([]string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, g.file("cgroup.procs")}, command(t)...)
	}
	return k
}

// kills counts the processes that the kernel has killed for lack of memory.
func (g cgroup) kills() int {
	if g.isV2() {
		return g.field("memory.events", "oom_kill")
	}
	return g.field("memory.oom_control", "oom_kill")
}

// used returns the bytes that the kernel cannot reclaim. Only version 2 includes the buffers of sockets.
func (g cgroup) used() int {
	shared := g.field("memory.stat", "shmem")
	if g.isV2() {
		return g.number("memory.current") - g.field("memory.stat", "file") + shared
	}
	return g.field("memory.stat", "rss") + shared + g.number("memory.kmem.usage_in_bytes")
}

func (g cgroup) isV2() bool              { return g.has("memory.max") }
func (g cgroup) file(name string) string { return filepath.Join(string(g), name) }

func (g cgroup) has(name string) bool {
	_, err := os.Stat(g.file(name))
	return err == nil
}

func (g cgroup) write(name string, n int) error {
	return os.WriteFile(g.file(name), []byte(strconv.Itoa(n)), 0o644)
}

// words returns the words of a file. A missing file has none.
func (g cgroup) words(name string) []string {
	text, _ := os.ReadFile(g.file(name))
	return strings.Fields(string(text))
}

// number reads a file that holds one number, or returns 0.
func (g cgroup) number(name string) int { return atoi(strings.Join(g.words(name), "")) }

// field reads a number from a file of "key value" lines, or returns 0.
func (g cgroup) field(name, key string) int {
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
