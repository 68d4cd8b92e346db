package faults

import (
	"cmp"
	"flag"
	"io"
	"os"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/ledger"
)

var (
	kills    = flag.Int("kills", harness.Repeats(3, 20, 200), "kills for each mode")
	seedFlag = flag.Uint64("seed", 0, "repeats a run; the default is 1, or a new seed with SIGRUN_TESTS=all")
)

// maxKillAfter is the most acknowledged writes between two starts.
var maxKillAfter = uint64(harness.Repeats(4000, 10_000, 10_000))

// source returns the random numbers of a test, and prints their seed.
func source(t *testing.T) *rng.Source {
	seed := uint64(1)
	if testkit.All() {
		seed = rng.NewRandom().Uint64()
	}
	seed = cmp.Or(*seedFlag, seed)
	t.Logf("-seed %d", seed)
	return rng.New(seed)
}

// mode returns the options for an AOF with an fsync policy.
func mode(policy string) []string {
	return []string{"--appendonly", "yes", "--appendfsync", policy}
}

// TestKillAlways is P1.
func TestKillAlways(t *testing.T) {
	mustKeep(t, testkit.StartSigrun(t, mode("always")...), *kills)
}

// TestKillEverySecond is P2.
func TestKillEverySecond(t *testing.T) {
	mustKeep(t, testkit.StartSigrun(t, mode("everysec")...), *kills)
}

// TestKillWithoutSyncs: the death of the process loses nothing that the kernel has got.
func TestKillWithoutSyncs(t *testing.T) {
	mustKeep(t, testkit.StartSigrun(t, mode("no")...), min(5, *kills))
}

// TestPeerAlways shows that the rig itself is right: the real server keeps the
// same promise.
func TestPeerAlways(t *testing.T) {
	mustKeep(t, testkit.StartPeer(t, mode("always")...), min(5, *kills))
}

func mustKeep(t *testing.T, s *testkit.Server, n int) {
	v := killRepeatedly(t, s, n, (*ledger.Verdict).Broken)
	if v.RefusedReplies > 0 {
		t.Errorf("%d writes were refused", v.RefusedReplies)
	}
	mustHold(t, v)
}

// mustHold fails t if anything broke, and leaves the history of the last round.
func mustHold(t *testing.T, v *ledger.Verdict) {
	t.Helper()
	t.Log(v)
	if v.Broken() > 0 {
		t.Errorf("durability was violated: %s", v)
		keep(t, func(w io.Writer) error { return v.Report(w, v.Last) })
	}
}

// killRepeatedly kills s n times under load, and judges after each restart what
// is left of all rounds. It stops as soon as damage counts anything.
func killRepeatedly(t *testing.T, s *testkit.Server, n int, damage func(*ledger.Verdict) int) *ledger.Verdict {
	random := source(t)
	v := &ledger.Verdict{}
	for round := range n {
		l := newLoad(s.Addr, round)
		err := l.run(random, randomEnding(random, s, func() { dump(t, s) }))
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		s.Restart()
		v.Kills++
		l.judge(t, v)
		if size := s.Do("DBSIZE").Int(); size != int64(v.Present) {
			t.Fatalf("round %d: %d keys, but the rounds so far left %d", round, size, v.Present)
		}
		if damage(v) > 0 {
			return v
		}
		if round == n-1 {
			t.Logf("the last start took %v with %d keys", s.Startup.Round(time.Millisecond), v.Present)
		}
	}
	return v
}

// dump logs what all goroutines of s are doing, which ends it.
func dump(t *testing.T, s *testkit.Server) { t.Log(goroutinesOf(s)) }

// judge reads back all that the round may have written.
func (l *load) judge(t *testing.T, v *ledger.Verdict) {
	c, err := dial(l.addr)
	testkit.NoError(t, err)
	defer c.Close()
	var keys []string
	for _, h := range l.histories {
		for i := range h.Writes {
			keys = append(keys, h.Keys(i)...)
		}
	}
	values := map[string]string{}
	testkit.NoError(t, c.fetch(keys, values))
	get := func(key string) (string, bool) {
		value, found := values[key]
		return value, found
	}
	for _, h := range l.histories {
		v.Judge(h, get)
	}
	if v.Forgets {
		v.JudgeOrder(l.histories)
	}
	if !v.Forgets && !v.Blind {
		for _, seen := range l.seen {
			v.JudgeSeen(seen, get)
		}
	}
	v.Last = l.histories
}

// keep writes what a failure should leave behind to a file, and says where it is.
func keep(t *testing.T, content func(w io.Writer) error) {
	t.Helper()
	f, err := os.CreateTemp("", "sigrun-faults-*.txt")
	testkit.NoError(t, err)
	testkit.NoError(t, content(f))
	testkit.NoError(t, f.Close())
	t.Logf("the history is in %s", f.Name())
}
