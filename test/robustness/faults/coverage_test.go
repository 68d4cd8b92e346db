package faults

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// maxFaults is how many calls fail in one life at most.
const maxFaults = 2

// unreached are calls that no life makes. The first three need the AOF to be switched off between the start of a
// rewrite and its snapshot, which the tests of package aof do. The last needs a second SIGINT during a save, and its
// result does not matter then.
var unreached = []string{
	"_ = w.out.next.file.Close()", "_ = r.next.file.Close()", "err = errors.Join(err, o.next.file.Close())",
	"func (s *Saver) RemoveTemp() { _ = s.FS.Remove(s.tempPath()) }",
}

// needSpecialFiles are calls that take a file that is a mount point, one that no manifest
// lists, or a snapshot in doubt. No life has these. The tests of packages vfs, persist and aof have.
var needSpecialFiles = anyOf(
	`^internal/sys/vfs/inplace.go`,
	`^internal/sys/vfs.FinishStaged`,
	`^internal/storage/aof/directory.go.*kept`,
	`^internal/persist/diskstate.go.*(kept|fsys|Available)`,
	`^internal/persist.sumOfFile`,
	`^internal/persist/open.go.*(OpenData|f.Close|FinishStaged)`,
	`^internal/persist/load.go.*fsys.Stat`,
	`IsMountPoint|replaceWithin|replaceStaged`,
)

// needReplication are calls that only a full sync makes, and no life has a second server.
// Package persist and test/e2e/replication inject faults into full syncs.
var needReplication = anyOf(
	`^internal/repl/`,
	`^internal/persist/(download|export|import)\.go`,
	`^internal/persist\..*(download|importer)`,
)

func anyOf(patterns ...string) *regexp.Regexp { return regexp.MustCompile(strings.Join(patterns, "|")) }

// target is a call to be made to fail, and how to get to it.
type target struct {
	fault fault
	life  string
	first []fault // have to come before it
}

// coverage is what has been seen of calls to the file system, and which of them
// were made to fail.
type coverage struct {
	t     *testing.T
	sites map[site]bool   // all calls in the source; those that were made to fail are true
	found map[string]bool // call paths
	queue []target
	tried int
}

// logFile writes all lines of the log. Its callers make no difference, so a call path ends there.
const logFile = "internal/sys/logs/logs.go"

// note looks through the trace of a life for new call paths, and for the calls
// that were hit.
func (c *coverage) note(life string, in *injection, faults ...fault) {
	for _, line := range lines(in.trace) {
		kind, rest, _ := strings.Cut(line, " ")
		way, _, _ := strings.Cut(rest, " ")
		if at := strings.LastIndex(way, logFile); at >= 0 {
			way = way[:at+strings.Index(way[at:], "<")+1]
		}
		if key := kind + way; !c.found[key] {
			c.found[key] = true
			failure := fault{kind: kind, place: way, nth: 1, errno: syscall.EIO}
			c.queue = append(c.queue, target{fault: failure, life: life, first: faults})
		}
	}
	for _, line := range lines(in.hits) {
		kind, rest, _ := strings.Cut(line, " ")
		for _, place := range strings.FieldsFunc(rest, func(r rune) bool { return r == '<' || r == ' ' }) {
			for _, s := range []site{{kind, place}, {"*", place}} {
				if _, there := c.sites[s]; there {
					c.sites[s] = true
				}
			}
		}
	}
}

// try makes the target's call fail.
func (c *coverage) try(to target) {
	c.tried++
	faults := append(slices.Clone(to.first), to.fault)
	in, err := live(c.t, to.life, faults...)
	if err != nil {
		c.t.Errorf("%s with %v failing: %v", to.life, faults, err)
	}
	if len(faults) < maxFaults {
		c.note(to.life, in, faults...)
	} else {
		c.note(to.life, &injection{hits: in.hits})
	}
}

// TestLives is the baseline of P6, with the server as it is shipped: without a fault, no life loses anything.
func TestLives(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(lives)) {
		if _, err := live(t, name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestFailingCalls is P6: each call to the file system fails once. Nothing that
// was promised is lost, nothing crashes, and what can go on does. Some calls are
// made only when another one has failed: then both fail.
func TestFailingCalls(t *testing.T) {
	mayFail(t)
	c := &coverage{t: t, sites: map[site]bool{}, found: map[string]bool{}}
	for s, text := range allSites(t) {
		if !strings.HasPrefix(s.place, "internal/sys/vfs/faulty.go") && !slices.Contains(unreached, text) &&
			!needSpecialFiles.MatchString(s.place+text) && !needReplication.MatchString(s.place) {
			c.sites[s] = false
		}
	}
	for _, name := range slices.Sorted(maps.Keys(lives)) {
		in, err := live(t, name)
		if err != nil {
			t.Fatalf("%s without a fault: %v", name, err)
		}
		c.note(name, in)
	}
	random := source(t)
	for tries := harness.Repeats(12, 12, 1<<20); tries > 0 && len(c.queue) > 0; tries-- {
		i := int(random.Uint64n(uint64(len(c.queue))))
		to := c.queue[i]
		c.queue = slices.Delete(c.queue, i, i+1)
		c.try(to)
	}
	missed := 0
	for s, hit := range c.sites {
		if !hit {
			missed++
			if testkit.Exhaustive() {
				t.Errorf("no fault has hit %s", s)
			}
		}
	}
	t.Logf("%d of %d call paths have failed, and %d of %d calls in the source",
		c.tried, len(c.found), len(c.sites)-missed, len(c.sites))
}
