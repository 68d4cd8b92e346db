package quorum

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/ledger"
)

func TestOneWriteGrowsTheLogOnce(t *testing.T) {
	t.Parallel()
	const size = 100_000 // far more than the pings of a leader whose lease has lapsed
	g := startGroup(t, harness.Sigrun, steady)
	leader := g.awaitOK()
	logSize := func(m *member) int { return m.Info("quorum").Int(t, "quorum_log_bytes") }
	before := map[*member]int{}
	for _, m := range g.members {
		before[m] = logSize(m)
	}
	g.others(leader)[0].Public.Do("APPEND", "key", strings.Repeat("x", size))
	g.compareDigests()

	leader.Kill() // a successor must not propose what it has applied
	g.awaitLeader(g.others(leader)...)
	leader.Restart()
	g.awaitOK()
	g.compareDigests()
	for _, m := range g.members {
		growth, length := logSize(m)-before[m], m.Do("STRLEN", "key").Int()
		if growth < size/2 || growth > size*3/2 || length != size {
			t.Errorf("on %s the log grew by %d bytes and the value by %d, want about %v each",
				m.Listed, growth, length, size)
		}
	}
}

func TestCutOffLeaderCannotRemoveMembers(t *testing.T) {
	t.Parallel()
	g := startGroup(t, harness.Sigrun, steady)
	old := g.awaitOK()
	g.isolate(old)
	var requests []*testkit.Client
	for _, m := range g.others(old) {
		requests = append(requests, g.send(old, []string{"QUORUM", "REMOVE", m.Listed}))
	}
	requests = append(requests, g.execute(old, setNew)) // alone, it could commit that
	g.replace(old)
	g.reconnect()

	g.awaitOK() // with three voters
	for i, c := range requests {
		if reply, _ := heard(c); reply.IsOK() {
			t.Errorf("the leader has granted request %d", i)
		}
	}
	if !g.do(getKey...).Nil {
		t.Error("the write to the old leader has taken effect")
	}
	g.compareDigests()
}

// constantReads reads a key that nobody changes any more.
type constantReads struct {
	unchecked
	want string
}

func (w constantReads) start(r *round) {
	r.spawn(4, r.public, func(c *client) {
		if o := c.do(getKey...); o.state == ledger.Acked && o.Text != w.want {
			r.blame(stale, "the key is %s at %v, want %s", o.Reply, o.sent, w.want)
		}
	})
}

// A member that served before it had applied its whole log would show an earlier value, or none.
func TestReadsThroughStartsAndElections(t *testing.T) {
	t.Parallel()
	const batch = 10_000
	writes := harness.Repeats(0, 10, 100) * batch
	g := startGroup(t, harness.Sigrun, steady, "auto-aof-rewrite-percentage 0")
	var sets [][]string
	for i := 1; i <= writes; i++ {
		sets = append(sets, []string{"SET", "key", strconv.Itoa(i)})
		if len(sets) == batch {
			g.must(sets...)
			sets = nil
		}
	}
	r := newRound(g, &tally{}, source(t))
	r.pause = 0
	r.start(constantReads{want: strconv.Itoa(writes)})
	for range harness.Repeats(0, 1, 10) {
		restart(g.members...)
		r.awaitProgress(100)
		restart(g.awaitLeader(g.members...))
		r.awaitProgress(100)
	}
	r.judge()
}

func TestHandoversAnswerAllThatRan(t *testing.T) {
	t.Parallel()
	g := startGroup(t, harness.Sigrun.With(busy...), steady)
	r := newRound(g, &tally{}, source(t))
	r.timeout, r.pause = 8*waitLimit, time.Millisecond // no client gives up
	keys := &uniqueKeys{}
	r.start(keys, numbered{})
	for range harness.Repeats(0, 3, 50) {
		r.awaitProgress(200)
		old := g.awaitOK()
		g.await("a handover", func() bool { // FAILOVER is refused if no follower has answered lately
			reply, _ := ask(old.Addr, waitLimit, "FAILOVER")
			return reply.IsOK()
		})
		g.awaitLeader(g.others(old)...)
		r.awaitProgress(200)
		leader := g.awaitOK()
		g.terminate(leader)
		leader.Restart()
	}
	keys.allAnswered = g.logged("stopping without a successor") == 0
	r.judge()
	t.Logf("%s; every SIGTERM has led to a handover: %v", r.tally, keys.allAnswered)
	g.compareDigests()
}

// slowScript writes, and then runs for longer than the timeout of a hasty group.
const slowScript = `redis.call('INCR', KEYS[1])
local stop = os.clock() + 1.3
while os.clock() < stop do end`

// This test has the machine to itself, as far as this package goes.
func TestLoadCausesNoElection(t *testing.T) {
	length := time.Duration(harness.Repeats(0, 1, 600)) * time.Second
	g := startGroup(t, harness.Sigrun.With(busy...), hasty, "busy-reply-threshold 600000")
	term := func() string { return g.awaitOK().Info("quorum")["quorum_term"] }
	total, chance := &tally{}, source(t)
	before := term()
	for began := time.Now(); time.Since(began) < length; {
		g.do("FLUSHALL")
		r := newRound(g, total, chance)
		r.pause = 0
		r.start(&uniqueKeys{}, &appends{})
		snapshots := g.logged(wroteSnapshot)
		r.awaitProgress(1000)
		g.do("EVAL", slowScript, "1", "slow")
		r.awaitProgress(int64(harness.Repeats(0, 1000, 50_000)))
		g.await("a snapshot", func() bool { return g.logged(wroteSnapshot) > snapshots })
		r.judge()
		if now := term(); now != before {
			t.Fatalf("the term has gone from %s to %s", before, now)
		}
	}
	t.Log(total)
	g.compareDigests()
}
