package quorum

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/ledger"
)

// counter is one client that increments two keys in a transaction. Its replies say which value the keys may have had
// at any time.
type counter struct {
	round    *round
	answered []outcome // in the order of their values
}

func (w *counter) start(r *round) {
	w.round = r
	r.spawn(1, r.public, func(c *client) {
		both := c.atomically([]string{"INCR", r.prefix + "a"}, []string{"INCR", r.prefix + "b"})
		if o := c.call(both)[0]; o.state == ledger.Acked {
			o.Reply = o.Elems[0]
			w.answered = append(w.answered, o)
		}
	})
}

func (*counter) queries() [][]string           { return nil }
func (*counter) judge(*round, []testkit.Reply) {}

// check returns an error unless a server has all increments that were answered before a time, and none that was sent
// after it.
func (w *counter) check(restored *harness.Node, until time.Time) error {
	values := restored.Do("MGET", w.round.prefix+"a", w.round.prefix+"b").Elems
	if values[0].Text != values[1].Text {
		return fmt.Errorf("%s is torn: %v", w.round.prefix, values)
	}
	got, _ := strconv.ParseInt(values[0].Text, 10, 64)
	const precision = 5 * time.Millisecond // timestamps are rounded, and the wall clock may drift
	limit := until.Sub(w.round.began)
	for _, o := range w.answered {
		isLost := o.answered < limit-precision && got < o.Int()
		isTooNew := o.sent > limit+precision && got >= o.Int()
		if isLost || isTooNew {
			return fmt.Errorf("%s is %d, but %d was sent at %v and answered at %v from that time",
				w.round.prefix, got, o.Int(), o.sent-limit, o.answered-limit)
		}
	}
	return nil
}

// archiveTrial is a cluster with an archiver, and what its clients know about the data.
type archiveTrial struct {
	*cluster
	store    string
	archiver *harness.Tool
	counters []*counter
}

// stillKeys are written once, to all kinds of slots.
const stillKeys = 200

func (a *archiveTrial) startArchiver() {
	seed := a.coordinator().members[0]
	words := slices.Concat(a.outside.enter, []string{
		testkit.SigrunBinary(a.t), "backup", a.store, "--source", seed.name + ":" + seed.Public.Port,
		"--follow", "--every", "5m", "--segment-time", "2s",
	})
	a.archiver = harness.StartTool(a.t, nil, words[0], words[1:]...)
}

// awaitArchived waits until the store can restore the present time.
func (a *archiveTrial) awaitArchived() {
	now := time.Now().Unix()
	for _, g := range a.shards {
		a.await("the archiver's report", func() bool {
			reply, _ := ask(g.awaitOK().Addr, time.Second, "INFO", "everything")
			fields := testkit.ParseInfo(reply.Text)
			stored, _ := strconv.ParseInt(fields["sigrun_archive_stored_time"], 10, 64)
			return fields["shard_id"] == "0" || stored > now
		})
	}
}

// restore reports whether the tool has succeeded. The only other outcome that it allows is the refusal of a gap.
func (a *archiveTrial) restore(into *harness.Node, options ...string) bool {
	args := append([]string{"restore", a.store, "--target", into.Addr, "--replace"}, options...)
	tool := harness.StartTool(a.t, nil, testkit.SigrunBinary(a.t), args...)
	if tool.Cmd.Wait() == nil {
		return true
	}
	if !strings.Contains(tool.Output(), "a gap") {
		a.t.Errorf("restore %v has failed: %.2000s", options, tool.Output())
	}
	a.t.Logf("restore %v is refused: %.200s", options, tool.Output())
	return false
}

func (a *archiveTrial) check(restored *harness.Node, until time.Time) error {
	if got := len(restored.Do("KEYS", "still:*").Elems); got != stillKeys {
		return fmt.Errorf("%d of %d keys are back", got, stillKeys)
	}
	for _, w := range a.counters {
		if err := w.check(restored, until); err != nil {
			return err
		}
	}
	return nil
}

// strikeFor causes faults in the cluster. During one in eight, the archiver is killed and restarted too.
func (a *archiveTrial) strikeFor(length time.Duration, s *striker, load *round) (restarts int) {
	for began := time.Now(); time.Since(began) < length; {
		a.awaitAllOK()
		load.awaitProgress(100)
		s.group = oneOf(s.chance, a.shards)
		s.meanwhile = nil
		if s.chance.Uint64n(8) == 0 {
			a.archiver.Signal(os.Kill)
			a.archiver.ExpectExit(-1, "")
			s.meanwhile = a.startArchiver
			restarts++
		}
		s.episode()
	}
	return restarts
}

func TestRestoresUnderRandomFaults(t *testing.T) {
	parallelInSample(t)
	// With so short a backlog, each interruption of the archiver needs the group's log.
	c := startCluster(t, harness.Sigrun.With("repl-timestamps yes", "repl-backlog-size 16kb"))
	a := &archiveTrial{cluster: c, store: t.TempDir()}
	kinds := slices.Concat(faults, clusterFaults)
	s := &striker{group: c.group, chance: source(t), kinds: kinds, counts: map[string]int{}}
	for _, m := range c.members {
		c.outside.names.Set(m.name, m.machine.host)
	}
	var workloads []workload
	for range 6 {
		w := new(counter)
		a.counters, workloads = append(a.counters, w), append(workloads, w)
	}
	a.startArchiver()
	a.awaitArchived()
	playing := c.beginSession(&tally{}, s.chance, workloads...)
	for i := range stillKeys {
		c.do("SET", "still:"+strconv.Itoa(i), "v")
	}

	began := time.Now()
	restarts := a.strikeFor(*duration, s, playing.rounds[0])
	length := time.Since(began)
	playing.end()
	for _, r := range playing.rounds {
		r.stop()
	}
	a.awaitArchived()
	t.Logf("%s; %d faults, %d restarts of the archiver", c.moves(), s.total(), restarts)

	spare := harness.Sigrun.Start(t)
	if !a.restore(spare) {
		t.Fatal("the latest point was refused")
	}
	testkit.NoError(t, a.check(spare, time.Now()))
	if a.check(spare, began) == nil {
		t.Fatal("the control has failed: the latest data pass for those at the start")
	}
	a.checkRandomTimes(spare, s, began, length)
}

func (a *archiveTrial) checkRandomTimes(spare *harness.Node, s *striker, began time.Time, length time.Duration) {
	restores, mayRefuse := 10, 9 // in a short run, a single gap may take much of the time
	if testkit.Exhaustive() {
		restores, mayRefuse = 100, 2
	}
	refused := 0
	for range restores {
		until := began.Add(time.Duration(s.chance.Uint64n(uint64(length))))
		if !a.restore(spare, "--until", until.Format(time.RFC3339Nano)) {
			refused++
		} else if err := a.check(spare, until); err != nil {
			a.t.Errorf("the restore to %s is wrong: %v", until.Format(time.StampMilli), err)
		}
	}
	a.t.Logf("%d of %d restores were refused", refused, restores)
	if refused > mayRefuse {
		list := harness.StartTool(a.t, nil, testkit.SigrunBinary(a.t), "backup", "list", a.store)
		a.t.Errorf("want at most %d refusals from\n%s", mayRefuse, list.ExpectExit(0, ""))
	}
	s.explainFailure()
}
