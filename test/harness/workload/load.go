// Package workload writes random data of all types to a server, and checks that its replicas end up with the same.
//
// It defines the flag -seed, which repeats the commands of an earlier run, but not their timing.
package workload

import (
	"cmp"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var seedFlag = flag.Uint64("seed", 0, "repeat the commands of an earlier run")

const (
	counterKey = "batches" // each batch increments it
	batchSize  = 12        // patterns
	writers    = 3
	// maxBatches bounds each writer of During. However long a fault takes, what they write fits into the backlog of
	// harness.ReplicationSettings.
	maxBatches = 1000

	// A writer pauses longer after each batch, so that a long wait does not burn the CPU.
	pauseStep    = 200 * time.Microsecond
	longestPause = 10 * time.Millisecond
)

// Load writes to several databases, also through transactions, scripts and functions. Only the test's goroutine may
// use it.
type Load struct {
	// Random is the source of the commands. A test may draw from it too, so that one seed decides everything.
	Random *rng.Source

	t        testing.TB
	patterns []string
	tag      string       // before each key
	acked    atomic.Int64 // increments of counterKey
}

// New returns a load for Sigrun and Valkey, and logs its seed. The seed is fixed unless SIGRUN_TESTS=all.
func New(t testing.TB) *Load {
	if testkit.All() {
		return newLoad(t, rng.NewRandom().Uint64())
	}
	return newLoad(t, 1)
}

// NewForRedis is New without the commands that Redis 7.0 lacks.
func NewForRedis(t testing.TB) *Load {
	l := New(t)
	l.patterns = commonWrites
	return l
}

// NewForSlot is New for a cluster with 16 databases. All keys begin with the hash tag, and none expires soon. Its seed
// is always fixed.
func NewForSlot(t testing.TB, tag string) *Load {
	l := newLoad(t, 1)
	l.tag = tag
	l.patterns = slices.DeleteFunc(l.patterns, regexp.MustCompile("SWAPDB|FLUSHDB|brief").MatchString)
	return l
}

func newLoad(t testing.TB, defaultSeed uint64) *Load {
	seed := cmp.Or(*seedFlag, defaultSeed)
	t.Logf("-seed %d", seed)
	return &Load{t: t, Random: rng.New(seed), patterns: slices.Concat(commonWrites, valkeyWrites)}
}

// Write sends every kind of small write once, in a random order.
func (l *Load) Write(n *harness.Node) {
	l.t.Helper()
	shuffled := make([]string, 0, len(l.patterns))
	for i, pattern := range l.patterns {
		place := int(l.Random.Uint64n(uint64(i + 1)))
		shuffled = slices.Insert(shuffled, place, pattern)
	}
	for batch := range slices.Chunk(shuffled, batchSize) {
		testkit.NoError(l.t, l.send(n.Client(), generator{l.Random}, batch...))
	}
}

// WriteLarge writes one value of more than a megabyte.
func (l *Load) WriteLarge(n *harness.Node) {
	l.t.Helper()
	g := generator{l.Random}
	testkit.NoError(l.t, l.send(n.Client(), g, "SELECT 0", g.pick(largeWrites)))
}

// During calls f while several clients write to n. They stop early if n dies or becomes a replica.
func (l *Load) During(n *harness.Node, f func()) {
	l.t.Helper()
	var started, running sync.WaitGroup
	var stop atomic.Bool
	defer running.Wait()
	defer stop.Store(true)
	for range writers {
		c := n.Dial()
		g := generator{rng.New(l.Random.Uint64())}
		started.Add(1)
		running.Go(func() {
			defer c.Close()
			err := l.sendRandom(c, g)
			started.Done()
			for i := 0; err == nil && i < maxBatches && !stop.Load(); i++ {
				err = l.sendRandom(c, g)
				time.Sleep(min(time.Duration(i)*pauseStep, longestPause))
			}
		})
	}
	started.Wait()
	f()
}

// Lost returns how many acknowledged batches n lacks. It is negative if n has more.
func (l *Load) Lost(n *harness.Node) int {
	l.t.Helper()
	return int(l.acked.Load() - n.Do("GET", l.tag+counterKey).Int())
}

func (l *Load) sendRandom(c *testkit.Client, g generator) error {
	batch := make([]string, batchSize)
	for i := range batch {
		batch[i] = g.pick(l.patterns)
	}
	return l.send(c, g, batch...)
}

var (
	// keyNames matches the beginning of each key in a pattern.
	keyNames = regexp.MustCompile(`\b([a-z]+:|moving|` + counterKey + `)`)
	// notPrimary matches the errors of a server that has lost its role or its slot.
	notPrimary = regexp.MustCompile(`READONLY|^UNBLOCKED|^MOVED`)
)

// send runs patterns as one batch. It returns an error if the server is gone or has become a replica. Any other error
// reply fails the test.
func (l *Load) send(c *testkit.Client, g generator, patterns ...string) (refusal error) {
	patterns = slices.Concat([]string{"SELECT $db"}, patterns, []string{"SELECT 0; INCR " + counterKey})
	var commands [][]string
	for _, pattern := range patterns {
		if l.tag != "" {
			pattern = keyNames.ReplaceAllString(pattern, l.tag+"$1")
		}
		commands = append(commands, g.expand(pattern)...)
	}

	var wire []byte
	for _, args := range commands {
		wire = testkit.AppendCommand(wire, args...)
	}
	if err := c.SendRaw(wire); err != nil {
		return err
	}

	for i, args := range commands {
		reply, err := c.Receive()
		switch {
		case err != nil:
			return err
		case !reply.IsError():
			if i == len(commands)-1 {
				l.acked.Add(1)
			}
		case refusal != nil, strings.HasPrefix(reply.Text, "BUSYGROUP"): // a consequence, or harmless
		case notPrimary.MatchString(reply.Text):
			refusal = fmt.Errorf("%s: %s", args[0], reply.Text)
		default:
			l.t.Errorf("%.40q: %s", args, reply.Text)
		}
	}
	return refusal
}
