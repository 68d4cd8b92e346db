package quorum

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/robustness/ledger"
)

// anomaly is a kind of broken promise. Package ledger explains the first five.
type anomaly string

const (
	lost  anomaly = "lost"
	seen  anomaly = "seen"
	ghost anomaly = "ghosts"
	hole  anomaly = "holes"
	torn  anomaly = "torn"
	stale anomaly = "stale" // a read that misses an earlier write, or a history that no order explains
	wrong anomaly = "wrong" // a reply that belongs to another request, or an element that is delivered twice
)

var anomalies = []anomaly{lost, stale, ghost, seen, hole, torn, wrong}

// tally counts what the rounds of a test have done and found.
type tally struct {
	outcomes [ledger.Refused + 1]atomic.Int64 // requests by their ledger.State
	messages atomic.Int64
	searches atomic.Int64 // number of answered searches

	mu        sync.Mutex
	found     map[anomaly]int
	examples  []string
	explained int // histories
	undecided int // histories for which the checker ran out of time
}

func (t *tally) blame(kind anomaly, format string, args ...any) {
	t.blameMany(kind, 1, format, args...)
}

func (t *tally) blameMany(kind anomaly, count int, format string, args ...any) {
	const maxExamples = 10
	if count <= 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.found == nil {
		t.found = map[anomaly]int{}
	}
	t.found[kind] += count
	if len(t.examples) < maxExamples {
		t.examples = append(t.examples, string(kind)+": "+fmt.Sprintf(format, args...))
	}
}

func (t *tally) String() string {
	var counts []string
	for _, kind := range anomalies {
		counts = append(counts, fmt.Sprint(kind, " ", t.found[kind]))
	}
	return fmt.Sprintf("%d operations answered, %d refused, %d unanswered; %d messages, %d searches; "+
		"%d histories explained, %d undecided; %s",
		t.outcomes[ledger.Acked].Load(), t.outcomes[ledger.Refused].Load(), t.outcomes[ledger.Unknown].Load(),
		t.messages.Load(), t.searches.Load(), t.explained, t.undecided, strings.Join(counts, ", "))
}

// workload is some clients, and the check of what they were told.
type workload interface {
	// start adds the clients to the round.
	start(r *round)
	// queries returns the commands that read the final data. The clients have stopped.
	queries() [][]string
	// judge takes the replies to those.
	judge(r *round, final []testkit.Reply)
}

// round is a time in which clients work on keys of their own. A request of an earlier round may still take effect, but
// touches none of them.
type round struct {
	*tally
	g       *group
	prefix  string // prepended to this round's keys
	chance  *rng.Source
	timeout time.Duration // about how long a client waits for a reply
	pause   time.Duration // the mean time between two calls of a client
	// refusals are the errors that a client may get. The lack of a leader causes none, but closes the connection.
	refusals []string
	// redirections has the public ports by the names that MOVED gives them. It is nil for a single group.
	redirections map[string]string

	public    []string // the members' public ports
	all       []string // also the ports at which reads may be old
	began     time.Time
	workloads []workload
	clients   int
	running   sync.WaitGroup
	ctx       context.Context // ends with the round
	cancel    context.CancelFunc
}

func newRound(g *group, t *tally, chance *rng.Source) *round {
	r := &round{
		tally: t, g: g, prefix: fmt.Sprintf("%08x:", chance.Uint64n(1<<32)), chance: chance,
		timeout: 3 * time.Second, pause: 20 * time.Millisecond, began: time.Now(),
		refusals: []string{"LOADING"},
	}
	r.ctx, r.cancel = context.WithCancel(g.t.Context())
	for _, m := range g.members {
		r.public = append(r.public, m.Public.Addr)
		r.all = append(r.all, m.Public.Addr, m.Addr)
	}
	return r
}

func (r *round) isCluster() bool { return r.redirections != nil }

func (r *round) now() time.Duration { return time.Since(r.began) }

func (r *round) start(workloads ...workload) {
	r.workloads = workloads
	for _, w := range workloads {
		w.start(r)
	}
}

// spawn starts clients that repeat step until the round is over. Each step begins with a connection.
func (r *round) spawn(count int, addrs []string, step func(c *client)) {
	const callsPerConnection = 300
	for range count {
		c := &client{round: r, id: r.clients, addrs: addrs, chance: rng.New(r.chance.Uint64())}
		r.clients++
		r.running.Go(func() {
			defer c.disconnect()
			for r.ctx.Err() == nil {
				if c.connect() {
					step(c)
				}
				if c.pick(callsPerConnection) == 0 {
					c.disconnect()
				}
				time.Sleep(time.Duration(c.pick(2*int(r.pause) + 1)))
			}
		})
	}
}

// awaitProgress waits until the clients have had some more requests answered.
func (r *round) awaitProgress(requests int64) {
	r.g.t.Helper()
	answered := &r.outcomes[ledger.Acked]
	target := answered.Load() + requests
	r.g.await("replies to the clients", func() bool { return answered.Load() >= target })
}

func (r *round) stop() {
	r.cancel()
	r.running.Wait()
}

// judge is check, and fails the test if the tally has any anomaly.
func (r *round) judge() {
	r.g.t.Helper()
	r.check()
	if len(r.examples) > 0 {
		r.g.t.Fatalf("the round that began at %s: %s\n%s", r.began.Format(time.StampMilli), r.tally,
			strings.Join(r.examples, "\n"))
	}
}

// check stops the clients, and counts what they were told that the data do not explain. It reads the data in one
// transaction, because an unanswered request may still be on its way.
func (r *round) check() {
	r.g.t.Helper()
	r.stop()
	var queries [][][]string
	for _, w := range r.workloads {
		queries = append(queries, w.queries())
	}
	replies := r.g.must(transaction(slices.Concat(queries...)...)...)
	final := replies[len(replies)-1].Elems
	for i, w := range r.workloads {
		w.judge(r, final[:len(queries[i])])
		final = final[len(queries[i]):]
	}
}

// journal is a list to which the clients of a workload append. It is safe for concurrent use.
type journal[T any] struct {
	mu      sync.Mutex
	entries []T // may be read directly once the clients have stopped
}

func (j *journal[T]) add(entry T) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = append(j.entries, entry)
}

// subscribe starts clients that pass the messages of a channel to hear.
func (r *round) subscribe(count int, channel string, hear func(message string)) {
	r.subscribeEach(count, channel, func() func(string) { return hear })
}

// subscribeEach is subscribe with a new listener for each connection.
func (r *round) subscribeEach(count int, channel string, newListener func() func(message string)) {
	r.spawn(count, r.all, func(c *client) {
		defer c.disconnect()
		if c.do("SUBSCRIBE", channel).state != ledger.Acked {
			return
		}
		subscribed, hear := c.conn, newListener()
		defer context.AfterFunc(r.ctx, subscribed.Close)()
		for {
			message, err := c.conn.Receive()
			if err != nil {
				return
			}
			r.messages.Add(1)
			hear(message.Elems[2].Text)
		}
	})
}
