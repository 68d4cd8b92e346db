package quorum

import (
	"cmp"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var (
	duration = flag.Duration("duration", defaultDuration(), "how long each random test causes faults")
	seedFlag = flag.Uint64("seed", 0, "chooses faults and calls, but not their timing; the default is a new one")
)

func defaultDuration() time.Duration {
	if testkit.Exhaustive() {
		return time.Hour
	}
	return 20 * time.Second
}

// parallelInSample lets a test of a whole cluster run beside others. Its long form needs the machine for itself.
func parallelInSample(t *testing.T) {
	if !testkit.Exhaustive() {
		t.Parallel()
	}
}

func TestMain(m *testing.M) {
	if testkit.All() {
		errNoNamespace = enterNamespace()
	}
	harness.SetParallelism(4)
	code := m.Run()
	_ = os.RemoveAll(buggy.dir)
	os.Exit(code)
}

func source(t *testing.T) *rng.Source {
	seed := cmp.Or(*seedFlag, rng.NewRandom().Uint64n(1<<40))
	t.Logf("-seed %d", seed)
	return rng.New(seed)
}

// roundLength bounds the memory and the time that a check takes.
const roundLength = 30 * time.Second

// busy makes the members take snapshots often, and send the events that uniqueKeys listens to.
var busy = []string{"auto-aof-rewrite-min-size 1mb", "notify-keyspace-events E$"}

const wroteSnapshot = "Wrote the group's snapshot"

func allWorkloads() []workload {
	return []workload{
		&streamGroup{}, &uniqueKeys{}, &registers{}, &expiring{}, &appends{}, &queue{}, numbered{}, largeValues{},
	}
}

func TestRandomFaults(t *testing.T) {
	t.Parallel()
	g := startGroup(t, harness.Sigrun.With(busy...), hasty)
	t.Cleanup(g.keepLogs)
	replica := harness.StartMember(t, harness.Sigrun)
	s := &striker{group: g, chance: source(t), kinds: faults, counts: map[string]int{}}
	total := &tally{}
	for began := time.Now(); time.Since(began) < *duration; {
		playRound(s, total, replica, min(roundLength, *duration-time.Since(began)))
		t.Logf("after %v: %s", time.Since(began).Round(time.Second), total)
	}
	t.Logf("faults: %s", s)
	t.Logf("%d elections, %d snapshots, %d transfers, %d reloads of a deposed leader",
		g.logged("This member is the leader"), g.logged(wroteSnapshot), g.logged("Sending a snapshot"),
		g.logged("Reloading its data"))
}

func playRound(s *striker, total *tally, replica *harness.Node, length time.Duration) {
	defer s.explainFailure()
	s.do("FLUSHALL")
	followed := oneOf(s.chance, s.members)
	replica.Do("REPLICAOF", followed.Host, oneOf(s.chance, []string{followed.Port, followed.Public.Port}))

	r := newRound(s.group, total, s.chance)
	r.all = append(r.all, replica.Addr)
	r.start(allWorkloads()...)
	for r.now() < length {
		r.awaitProgress(500)
		s.episode()
	}
	s.awaitOK()
	r.awaitProgress(500)
	r.judge()
	s.compareDigests(replica.Addr)
}

// explainFailure ends a round.
func (s *striker) explainFailure() {
	if s.t.Failed() {
		s.t.Logf("the faults of the last round:\n%s", strings.Join(s.log, "\n"))
	}
	s.log = nil
}

// keepLogs saves the whole logs of the members if the test has failed.
func (g *group) keepLogs() {
	if !g.t.Failed() {
		return
	}
	dir, err := os.MkdirTemp("", "sigrun-quorum-")
	testkit.NoError(g.t, err)
	for _, m := range g.members {
		testkit.NoError(g.t, os.WriteFile(filepath.Join(dir, m.Host+".log"), []byte(m.Process.Log()), 0o644))
	}
	g.t.Logf("the logs are in %s", dir)
}
