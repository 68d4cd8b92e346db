package quorum

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// clusterFaults reach beyond the group of the victim. The others leave its links to the other shards alone, so that a
// deposed leader can still talk to those.
var clusterFaults = []fault{
	{name: "one cut off from all", strike: func(s *striker, m *member) { s.sever(m, s.network.others(m)...) }},
	{name: "one cut off from the shards", strike: func(s *striker, m *member) { s.sever(m, s.strangers()...) }},
	{name: "group cut off from the shards", strike: (*striker).cutOffGroup},
	{name: "SIGKILL of all leaders", strike: (*striker).killLeaders, stopsAll: true},
	{
		name: "power cut of the cluster", stopsAll: true,
		strike: func(s *striker, _ *member) { s.cutPower(s.network.running()...) },
	},
}

// strangers returns the members of the other groups.
func (g *group) strangers() []*member {
	isOwn := func(m *member) bool { return slices.Contains(g.members, m) }
	return slices.DeleteFunc(slices.Clone(g.network.members), isOwn)
}

func (s *striker) cutOffGroup(*member) {
	for _, m := range s.members {
		s.sever(m, s.strangers()...)
	}
}

func (s *striker) killLeaders(*member) {
	for _, m := range s.network.running() {
		if info(m.Addr)["role"] == "master" {
			m.Kill()
		}
	}
}

func clusterWorkloads(model *harness.Node) []workload {
	return append(allWorkloads(), &allTypes{model: model}, orderedMessages{}, &searches{})
}

// session is a round for each of some workloads, and so a busy slot for each, and an operator who keeps moving slots.
type session struct {
	*cluster
	rounds       []*round
	stopOperator func()
}

func (c *cluster) beginSession(total *tally, chance *rng.Source, workloads ...workload) *session {
	c.flush()
	s := &session{cluster: c}
	for _, w := range workloads {
		r := c.newRound(total, chance)
		r.start(w)
		s.rounds = append(s.rounds, r)
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	var operating sync.WaitGroup
	own := rng.New(chance.Uint64())
	operating.Go(func() { s.operate(ctx, own) })
	s.stopOperator = func() {
		cancel()
		operating.Wait()
	}
	return s
}

// operate sends requests to any member. Mostly it lets the cluster finish one first. They may fail for many reasons.
func (s *session) operate(ctx context.Context, chance *rng.Source) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		coordinator, _ := ask(oneOf(chance, s.coordinator().members).Public.Addr, time.Second, "INFO", "shards")
		if isAtRest(testkit.ParseInfo(coordinator.Text)) || chance.Uint64n(20) == 0 {
			_, _ = ask(oneOf(chance, s.members).Public.Addr, 3*time.Second, s.randomRequest(chance)...)
		}
	}
}

func (s *session) randomRequest(chance *rng.Source) []string {
	named := oneOf(chance, oneOf(chance, s.shards[1:]).members).Listed
	switch chance.Uint64n(5) {
	case 0, 1:
		return []string{"QUORUM", "SHARD", "ADD", named}
	case 2:
		return []string{"QUORUM", "SHARD", "REMOVE", named}
	}
	var slots []int
	for _, r := range s.rounds {
		slots = append(slots, r.slot())
	}
	slices.Sort(slots)
	return moveCommand(oneOf(chance, s.shards), slices.Compact(slots)...)
}

// end lets the moves finish under load, and then stops the clients.
func (s *session) end() {
	s.t.Helper()
	s.stopOperator()
	s.awaitAllOK()
	s.awaitRest()
	s.rounds[0].awaitProgress(200)
	for _, r := range s.rounds {
		r.cancel()
	}
}

func TestShardsUnderRandomFaults(t *testing.T) {
	parallelInSample(t)
	c := startCluster(t, harness.Sigrun)
	model, kinds := harness.Sigrun.Start(t), slices.Concat(faults, clusterFaults)
	s := &striker{group: c.group, chance: source(t), kinds: kinds, counts: map[string]int{}}
	total := &tally{}
	for began := time.Now(); time.Since(began) < *duration; {
		c.playSession(s, total, clusterWorkloads(model), min(roundLength, *duration-time.Since(began)))
		t.Logf("after %v: %s; %d faults; %s", time.Since(began).Round(time.Second), c.moves(), s.total(), total)
	}
	t.Logf("faults: %s", s)
}

func (c *cluster) playSession(s *striker, total *tally, workloads []workload, length time.Duration) {
	defer s.explainFailure()
	playing := c.beginSession(total, s.chance, workloads...)
	for first := playing.rounds[0]; first.now() < length; {
		c.awaitAllOK()
		first.awaitProgress(500)
		s.group = oneOf(s.chance, c.shards)
		s.episode()
	}
	playing.end()
	for _, r := range playing.rounds {
		r.judge()
	}
	c.compareAllDigests()
}

// TestShardsWithBugs shows that the checks can fail. The bugs take turns in one cluster.
func TestShardsWithBugs(t *testing.T) {
	parallelInSample(t)
	c := startCluster(t, patched(t))
	model, chance := harness.Sigrun.Start(t), source(t)
	for _, control := range []struct {
		bug      string
		workload func() workload
		want     anomaly
	}{
		{"skip the hold and the last check", func() workload { return &uniqueKeys{} }, lost},
		{"skip the hold and the last check", func() workload { return &registers{} }, stale},
		{"garble the effects on sorted sets", func() workload { return &allTypes{model: model} }, torn},
		{"show the keys of other shards", func() workload { return &searches{} }, wrong},
		{"send messages twice", func() workload { return orderedMessages{} }, wrong},
	} {
		switchOff := c.switchOn(control.bug)
		provoke(t, control.bug, 100, func() bool { // a round is over after a few moves
			total := &tally{}
			playing := c.beginSession(total, chance, control.workload())
			playing.rounds[0].awaitProgress(200)
			playing.end()
			playing.rounds[0].check()
			t.Logf("%s: %s", control.bug, total)
			return total.found[control.want] > 0
		})
		switchOff()
	}
}
