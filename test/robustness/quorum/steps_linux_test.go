package quorum

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
)

// moveSteps are the names of variants.SwitchesVariable, in their order.
var moveSteps = []string{"open", "importing", "keys", "ready", "released", "owned", "close"}

// shuttle moves a slot back and forth between the two shards that are not the coordinator.
type shuttle struct {
	*cluster
	slot           int
	source, target *group // the groups for the next slot move
}

func (c *cluster) newShuttle(slot int) *shuttle {
	s := &shuttle{cluster: c, slot: slot, source: c.shards[1], target: c.shards[2]}
	c.beginMove(slot, s.source)
	c.awaitRest()
	return s
}

// moveUntil begins the move, and returns the member that has stopped at a point of it.
func (s *shuttle) moveUntil(point string) *member {
	s.t.Helper()
	s.awaitAllOK()
	s.switchOn(point)
	order, found := moveCommand(s.target, s.slot), -1
	s.await("a stop at "+point, func() bool {
		if order != nil { // the coordinator may stop before it replies
			if reply, _ := ask(s.coordinator().members[0].Public.Addr, glance, order...); reply.IsOK() {
				order = nil
			}
		}
		found = slices.IndexFunc(s.members, (*member).isStopped)
		return found >= 0
	})
	s.pause(s.members[found])
	return s.members[found]
}

func (m *member) isStopped() bool {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", m.Process.Pid))
	return strings.Contains(string(status), "(stopped)")
}

// finish waits for the end of the move, and turns around.
func (s *shuttle) finish() {
	s.t.Helper()
	s.beginMove(s.slot, s.target) // a coordinator that has stopped early may have lost the goal
	s.awaitRest()
	s.source, s.target = s.target, s.source
}

// stepFault is what happens to a leader. It lasts until the move has ended, unless it is brief.
type stepFault struct {
	name   string
	strike func(g *group, m *member)
	// brief says that it lasts only until a successor serves. The old leader then meets the repeated move.
	brief bool
	slow  bool // a source waits for a frozen target for ten timeouts
}

var stepFaults = []stepFault{
	{name: "SIGKILL", strike: func(_ *group, m *member) { m.Kill() }},
	{name: "SIGSTOP", strike: func(g *group, m *member) { g.pause(m) }, slow: true},
	{name: "brief SIGSTOP", strike: func(g *group, m *member) { g.pause(m) }, brief: true},
}

// strikeAt makes one move, in which a fault strikes the leader of a group at a point.
func (s *shuttle) strikeAt(point string, g *group, f stepFault) {
	s.t.Helper()
	stopped := s.moveUntil(point)
	victim := stopped
	if !slices.Contains(g.members, stopped) {
		victim = g.awaitLeader(g.members...)
	}
	f.strike(g, victim)
	if stopped != victim {
		stopped.resume()
	}
	g.awaitLeader(g.others(victim)...)
	if f.brief {
		victim.resume()
	}
	s.finish()
	victim.resume()
	if !victim.Runs() {
		victim.Restart()
	}
}

// TestShardsAtEachStep strikes each of the three leaders at each step of a move, while clients use the slot.
// The short form takes one of the three for each step.
func TestShardsAtEachStep(t *testing.T) {
	parallelInSample(t)
	for _, moment := range []string{"committed", "written"} {
		for _, f := range stepFaults {
			t.Run(f.name+" when "+moment, func(t *testing.T) {
				if f.slow || moment == "written" {
					testkit.OnlyIfExhaustive(t, "it takes minutes")
				}
				parallelInSample(t)
				strikeAtEachStep(startCluster(t, patched(t)), moment, f)
			})
		}
	}
}

func strikeAtEachStep(c *cluster, moment string, f stepFault) {
	total, chance := &tally{}, source(c.t)
	for _, step := range moveSteps {
		r := c.newRound(total, chance)
		s := c.newShuttle(r.slot())
		r.start(&uniqueKeys{}, &registers{}, &expiring{}, &queue{})
		roles := []string{"home", "source", "target"}
		if !testkit.Exhaustive() {
			roles = []string{oneOf(chance, roles)}
		}
		for _, role := range roles {
			r.awaitProgress(100)
			groups := map[string]*group{"home": s.coordinator(), "source": s.source, "target": s.target}
			s.strikeAt(step+" "+moment, groups[role], f)
			c.t.Logf("%v: %s of the %s at the step %s", r.now(), f.name, role, step)
		}
		c.awaitAllOK()
		r.awaitProgress(100)
		r.judge()
		c.compareAllDigests()
	}
	c.t.Logf("%s; %s", c.moves(), total)
}

var errUncommittedCopy = errors.New("the source has released slots of which the target has no committed copy")

// cutOffTarget parts the target's leader from its group just before the end mark.
func cutOffTarget(s *shuttle) error {
	const released, cancelled = "Released the slots of move", "Cancelled move"
	stopped := s.moveUntil("keys committed")
	releases, cancellations := s.logged(released), s.logged(cancelled)
	s.target.isolate(s.target.awaitLeader(s.target.members...))
	stopped.resume()
	s.await("the source's decision", func() bool {
		return s.logged(released)+s.logged(cancelled) > releases+cancellations
	})
	if s.logged(cancelled) == cancellations {
		return errUncommittedCopy
	}
	s.reconnect()
	s.finish()
	return nil
}

func TestShardsWaitForTheTargetsCommit(t *testing.T) {
	parallelInSample(t)
	c := startCluster(t, patched(t))
	r := c.newRound(&tally{}, source(t))
	s := c.newShuttle(r.slot())
	r.start(&uniqueKeys{})
	testkit.NoError(t, cutOffTarget(s))
	r.judge()
	c.compareAllDigests() // the members have compared their data during the long hold

	const bug = "confirm the end mark before its commit"
	c.switchOn(bug)
	provoke(t, bug, 20, func() bool { return cutOffTarget(s) != nil })
}

// TestShardsGuardAnUndecidedMove stops each party of a move in turn, and tries what could break the move at the other.
func TestShardsGuardAnUndecidedMove(t *testing.T) {
	parallelInSample(t)
	c := startCluster(t, patched(t))
	const key = "{guarded}key"
	s := c.newShuttle(hashslot.Slot([]byte(key)))
	s.source.do("SET", key, "kept")

	// The target cannot confirm the end mark, so the source answers a read only once it has cancelled the move.
	source := s.source.awaitOK()
	cancelled := info(source.Addr)["shard_moves_cancelled"]
	s.moveUntil("ready written")
	s.pause(s.target.members...)
	if reply, err := ask(source.Addr, waitLimit, "GET", key); reply.Text != "kept" {
		t.Fatalf("GET on the source = %v, error %v, want %q", reply, err, "kept")
	}
	if info(source.Addr)["shard_moves_cancelled"] == cancelled {
		t.Fatal("the source has answered during the hold")
	}
	resumeAll(s.target.members)
	s.finish()

	testkit.NoError(t, refusesWhileReady(s, key))
	if reply := s.source.do("GET", key); reply.Text != "kept" {
		t.Fatalf("GET on the new owner = %v, want %q", reply, "kept")
	}
}

// refusesWhileReady keeps the source from deciding. The target then has to keep its copy, and must not serve it.
func refusesWhileReady(s *shuttle, key string) error {
	target := s.target.awaitOK()
	s.moveUntil("released written")
	s.pause(s.source.members...)
	defer s.finish()
	defer resumeAll(s.source.members)
	for _, r := range []request{
		command("GET", key), command("FLUSHALL"), transaction([]string{"FLUSHDB"}, []string{"PING"}),
		command("EVAL", "return redis.call('FLUSHALL')", "0"),
	} {
		if !lastReplyHas(target, r, "TRYAGAIN") { // on a stalled machine, a successor may have cancelled the move
			return fmt.Errorf("the target does not refuse %v", r)
		}
	}
	return nil
}

func resumeAll(members []*member) {
	for _, m := range members {
		m.resume()
	}
}

// lastReplyHas reports whether a request ends with an error that has a text.
func lastReplyHas(m *member, r request, text string) bool {
	c, err := testkit.TryDial(m.Public.Addr, waitLimit)
	if err != nil {
		return false
	}
	defer c.Close()
	replies, err := c.TryPipeline(r...)
	return err == nil && replies[len(r)-1].IsError() && strings.Contains(replies[len(r)-1].Text, text)
}
