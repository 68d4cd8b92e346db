package fleets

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
)

var seed = flag.Uint64("seed", 0, "repeat the commands of an earlier run")

// Load writes random data of all types to several databases, also through transactions,
// scripts and functions. Only the test's goroutine may use it.
type Load struct {
	t        testing.TB
	random   *rng.Source
	patterns []string
	tag      string       // before each key
	acked    atomic.Int64 // increments of counterKey
}

const (
	counterKey = "batches"
	batchSize  = 12 // patterns
	writers    = 3
	// maxBatches bounds each writer of During. However long a fault takes, what they write
	// fits into the backlog of Settings.
	maxBatches = 1000
)

// NewLoad returns a load for Sigrun and Valkey, and logs its seed.
func NewLoad(t testing.TB) *Load { return newLoad(t, rng.NewRandom().Uint64()) }

func newLoad(t testing.TB, defaultSeed uint64) *Load {
	s := cmp.Or(*seed, defaultSeed)
	t.Logf("-seed %d", s)
	return &Load{t: t, random: rng.New(s), patterns: slices.Concat(commonWrites, valkeyWrites)}
}

// NewSlotLoad is NewLoad for a cluster with 16 databases. All keys begin with a hash tag, and
// none expires soon. Its seed is fixed.
func NewSlotLoad(t testing.TB, tag string) *Load {
	l := newLoad(t, 1)
	l.tag = tag
	l.patterns = slices.DeleteFunc(l.patterns, regexp.MustCompile("SWAPDB|FLUSHDB|brief").MatchString)
	return l
}

// keyNames matches the beginning of each key in a pattern.
var keyNames = regexp.MustCompile(`\b([a-z]+:|moving|` + counterKey + `)`)

// Write sends every kind of small write once, in a random order.
func (l *Load) Write(n *Node) {
	l.t.Helper()
	shuffled := make([]string, 0, len(l.patterns))
	for i, pattern := range l.patterns {
		shuffled = slices.Insert(shuffled, int(l.random.Uint64n(uint64(i+1))), pattern)
	}
	for batch := range slices.Chunk(shuffled, batchSize) {
		testkit.NoError(l.t, l.send(n.client, generator{l.random}, batch...))
	}
}

// WriteLarge writes one value of more than a megabyte.
func (l *Load) WriteLarge(n *Node) {
	l.t.Helper()
	g := generator{l.random}
	testkit.NoError(l.t, l.send(n.client, g, "SELECT 0", g.pick(largeWrites)))
}

// During calls f while several clients write to n. They stop early if n dies or becomes a replica.
func (l *Load) During(n *Node, f func()) {
	l.t.Helper()
	var started, running sync.WaitGroup
	var stop atomic.Bool
	defer running.Wait()
	defer stop.Store(true)
	for range writers {
		c, g := n.Dial(), generator{rng.New(l.random.Uint64())}
		started.Add(1)
		running.Go(func() {
			defer c.Close()
			err := l.sendRandom(c, g)
			started.Done()
			for i := 0; err == nil && i < maxBatches && !stop.Load(); i++ {
				err = l.sendRandom(c, g)
				time.Sleep(time.Duration(min(i, 50)) * 200 * time.Microsecond) // a long wait need not burn the CPU
			}
		})
	}
	started.Wait()
	f()
}

func (l *Load) sendRandom(c *testkit.Client, g generator) error {
	batch := make([]string, batchSize)
	for i := range batch {
		batch[i] = g.pick(l.patterns)
	}
	return l.send(c, g, batch...)
}

// send runs patterns as one pipeline. It returns an error if the server is gone or has
// become a replica. Any other error reply fails the test.
func (l *Load) send(c *testkit.Client, g generator, patterns ...string) (refused error) {
	var commands [][]string
	for _, pattern := range slices.Concat([]string{"SELECT $db"}, patterns, []string{"SELECT 0; INCR " + counterKey}) {
		commands = append(commands, g.expand(keyNames.ReplaceAllString(pattern, l.tag+"$1"))...)
	}
	var wire []byte
	for _, args := range commands {
		wire = testkit.AppendCommand(wire, args...)
	}
	if err := c.SendRaw(wire); err != nil {
		return err
	}
	for i, args := range commands {
		switch reply, err := c.Receive(); {
		case err != nil:
			return err
		case !reply.IsError() && i == len(commands)-1:
			l.acked.Add(1)
		case !reply.IsError() || refused != nil || strings.HasPrefix(reply.Text, "BUSYGROUP"):
		case strings.Contains(reply.Text, "READONLY") || strings.HasPrefix(reply.Text, "UNBLOCKED") || strings.HasPrefix(reply.Text, "MOVED"):
			refused = fmt.Errorf("%s: %s", args[0], reply.Text)
		default:
			l.t.Errorf("%.40q: %s", args, reply.Text)
		}
	}
	return refused
}

// Lost returns how many acknowledged batches n lacks. It is negative if n has more.
func (l *Load) Lost(n *Node) int {
	l.t.Helper()
	return int(l.acked.Load() - n.Do("GET", l.tag+counterKey).Int())
}
