package container

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	mb = 1 << 20

	noEviction = "noeviction"
	allKeysLRU = "allkeys-lru"

	// waitLimit is enough to save or load a few gigabytes on a busy machine.
	waitLimit = 3 * time.Minute

	killedMessage = "the kernel has killed the server"
)

// size is a container's limit in bytes, and maxmemory as a percentage of it.
type size struct{ limit, share int }

func (z size) String() string { return fmt.Sprintf("%dMiB-%d", z.limit/mb, z.share) }
func (z size) maxMemory() int { return z.limit * z.share / 100 }

// tooMuch is a number of bytes that cannot fit in the container.
func (z size) tooMuch() int { return z.limit * 5 / 4 }

// trial is one run of a cell. It owns the servers, the cgroups and the goroutines that the cell starts.
type trial struct {
	testing.TB
	size
	policy   string
	settings []string // for all its servers

	over       context.Context // done when the cell has ended, in whatever way
	background sync.WaitGroup
	servers    []*server
}

// play runs a cell, and then checks what must hold after each.
func (tr *trial) play(cell func(*trial)) {
	over, end := context.WithCancel(context.Background())
	tr.over = over
	defer tr.background.Wait()
	defer end()

	cell(tr)
	for _, s := range tr.servers {
		s.expectHealthy()
		s.expectDropsExplained()
	}
}

// kind keeps the server's defaults. Only a timeout is longer, so that a stalled machine ends no link.
func (tr *trial) kind() harness.Kind {
	k := harness.Sigrun.With(
		fmt.Sprint("maxmemory ", tr.maxMemory()), "maxmemory-policy "+tr.policy,
		"repl-diskless-sync-delay 0", "repl-timeout 72000",
	)
	k.Untuned, k.WaitLimit = true, waitLimit
	return k.With(tr.settings...)
}

// start starts a server in a container of its own.
func (tr *trial) start(settings ...string) *server {
	box := tr.newBox(tr.limit)
	s := tr.adopt(box.Confine(tr.kind()).Start(tr, settings...))
	box.watch(s)
	return s
}

// startOutside starts a server that has no container.
func (tr *trial) startOutside(settings ...string) *server {
	return tr.adopt(tr.kind().Start(tr, settings...))
}

// beside runs tasks at the same time, and returns a function that reports whether all have ended. A task may call
// Errorf, but not Fatal.
func (tr *trial) beside(tasks ...func()) (done func() bool) {
	ended := make(chan struct{}, len(tasks))
	for _, task := range tasks {
		tr.background.Go(func() {
			task()
			ended <- struct{}{}
		})
	}
	return func() bool { return len(ended) == len(tasks) }
}

// every calls f at an interval, until the cell ends.
func (tr *trial) every(interval time.Duration, f func()) {
	tr.background.Go(func() {
		for {
			select {
			case <-tr.over.Done():
				return
			case <-time.After(interval):
				f()
			}
		}
	})
}

// box is a cgroup, and what has been seen of the server in it.
type box struct {
	harness.Cgroup
	tr     *trial
	server *server // nil until watch

	mu             sync.Mutex
	peak           int
	latest, atPeak testkit.Info
}

// newBox returns an empty container. It reports when the test ends, so also after a kill has ended the cell early.
func (tr *trial) newBox(limit int) *box {
	b := &box{Cgroup: harness.NewCgroup(tr, limit), tr: tr}
	tr.every(50*time.Millisecond, b.samplePeak)
	tr.Cleanup(b.report)
	return b
}

// watch keeps reading the server's own accounts, which tell who holds the memory at the peak.
func (b *box) watch(s *server) {
	b.server = s
	c := s.connect()
	b.tr.every(250*time.Millisecond, func() {
		if reply, err := c.TryDo("INFO", "sigrun"); err == nil {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.latest = testkit.ParseInfo(reply.Text)
		}
	})
}

func (b *box) samplePeak() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if used := b.Used(); used > b.peak {
		b.peak, b.atPeak = used, b.latest
	}
}

func (b *box) report() {
	if b.Kills() > 0 {
		b.tr.Errorf("%s", killedMessage)
	}
	refused := "nothing"
	if b.server != nil {
		refused = cmp.Or(b.server.refused.String(), refused)
	}
	b.tr.Logf("peak %d MiB [%v], refused: %s", b.peak/mb, accounts(b.atPeak), refused)
}

// accounts returns the server's accounts of memory, in MiB.
func accounts(info testkit.Info) *tally {
	all := new(tally)
	for field, value := range info {
		if name, ok := strings.CutPrefix(field, "sigrun_memory_"); ok && !strings.Contains(name, "limit") {
			all.add(strings.TrimSuffix(name, "_bytes"), atoi(value)/mb)
		}
	}
	return all
}

// tally counts by name. It is safe for concurrent use.
type tally struct {
	mu     sync.Mutex
	counts map[string]int
}

func (t *tally) add(name string, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[string]int{}
	}
	if n > 0 {
		t.counts[name] += n
	}
}

func (t *tally) get(name string) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts[name]
}

func (t *tally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(t.counts)) {
		parts = append(parts, fmt.Sprint(name, " ", t.counts[name]))
	}
	return strings.Join(parts, ", ")
}
