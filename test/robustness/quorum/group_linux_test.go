package quorum

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/disks"
)

const (
	groupSize = 3
	diskSize  = 256 << 20
	// waitLimit bounds each wait for progress. Only a failing test waits so long.
	waitLimit = time.Minute
)

// With steady, a stall causes no election, and a leader that is cut off believes for a minute that it leads.
// With hasty, a stalled machine may cause one at any time.
const (
	steady = "quorum-timeout 60000"
	hasty  = "quorum-timeout 1000"
)

// group is three members, each with its own network namespace and disk.
type group struct {
	t       *testing.T
	members []*member
	// network has all members that reach each other. It is the group itself, unless that is a shard of a cluster.
	network *group
}

// member is one of them. Its Addr is that of the local port.
type member struct {
	*harness.Member
	name    string // by which the others know it
	machine machine
	disk    *disks.Disk
	frozen  bool
	paused  bool
}

// startGroup starts three servers of a kind, and returns when the group is ok.
func startGroup(t *testing.T, kind harness.Kind, settings ...string) *group {
	t.Helper()
	return startMixedGroup(t, [groupSize]harness.Kind{kind, kind, kind}, settings...)
}

func startMixedGroup(t *testing.T, kinds [groupSize]harness.Kind, settings ...string) *group {
	t.Helper()
	g := newNetwork(t)
	g.plan(newMachines(t, groupSize), kinds)
	g.start(settings...)
	g.awaitOK()
	return g
}

func newNetwork(t *testing.T) *group {
	g := &group{t: t}
	g.network = g
	return g
}

// isShard reports whether the group shares its network with others.
func (g *group) isShard() bool { return g.network != g }

// plan adds the members of one quorum group to a network, and returns them.
func (g *group) plan(machines []machine, kinds [groupSize]harness.Kind) []*member {
	t, plan := g.t, harness.PlanGroup(g.t)
	for i, on := range machines {
		kind := kinds[i]
		m := &member{name: fmt.Sprintf("member%d.test", len(g.members)+1), machine: on, disk: disks.New(t, diskSize)}
		k := kind.With("io-threads 4", "protected-mode no", "bind 0.0.0.0", "dir "+m.disk.Path)
		k.Host = on.host
		k.Command = func(t testing.TB) []string { return slices.Concat(on.enter, kind.Command(t)) }
		m.Member = plan.Plan(k)
		m.Listed = m.name + ":" + m.Public.Port + "@16379" // the same port, so that a link can reach the wrong member
		g.members = append(g.members, m)
	}
	return slices.Clone(g.members[len(g.members)-groupSize:])
}

func (g *group) start(settings ...string) {
	g.publishNames()
	for _, m := range g.members {
		m.Start(settings...)
	}
	g.t.Cleanup(g.thawAll) // first, because a process cannot die while it waits for its disk
}

// others returns the members without one.
func (g *group) others(m *member) []*member {
	return slices.DeleteFunc(slices.Clone(g.members), func(other *member) bool { return other == m })
}

// info returns INFO of a server, or nothing if it does not answer soon.
func info(addr string) testkit.Info {
	reply, _ := ask(addr, time.Second, "INFO", "quorum", "replication", "persistence", "shards")
	return testkit.ParseInfo(reply.Text)
}

// await waits until cond holds. It fails at once if a server has crashed.
func (g *group) await(what string, cond func() bool) {
	g.t.Helper()
	for began := time.Now(); !cond(); time.Sleep(10 * time.Millisecond) {
		g.checkCrashes()
		if time.Since(began) > waitLimit {
			g.t.Fatalf("timed out after %v waiting for %s\n%s", waitLimit, what, g.describe())
		}
	}
}

// checkCrashes fails if the Go runtime has ended a server.
func (g *group) checkCrashes() {
	g.t.Helper()
	for _, m := range g.members {
		if !m.Runs() && m.Process.State().ExitCode() > 1 {
			g.t.Fatalf("%s has crashed", m.Listed)
		}
	}
}

func (g *group) describe() string {
	var text strings.Builder
	for _, m := range g.members {
		reply, _ := ask(m.Addr, time.Second, "INFO", "quorum", "shards")
		fmt.Fprintf(&text, "%s, running %v: %v\n", m.Listed, m.Runs(), strings.Fields(reply.Text))
	}
	return text.String()
}

// awaitOK waits until all members have loaded their data, vote and follow the same leader, and returns that.
func (g *group) awaitOK() (leader *member) {
	g.t.Helper()
	g.await("the state ok on all members", func() bool {
		leader = nil
		terms := map[string]bool{}
		for _, m := range g.members {
			fields := info(m.Addr)
			whole := fields["quorum_state"] == "ok" && fields["quorum_voters"] == fmt.Sprint(groupSize)
			if !whole || fields["master_link_status"] == "down" {
				return false
			}
			if fields["role"] == "master" {
				leader = m
			}
			terms[fields["quorum_term"]] = true
		}
		return leader != nil && len(terms) == 1
	})
	return leader
}

// awaitLeader waits until one of some members serves, and returns it.
func (g *group) awaitLeader(among ...*member) *member {
	g.t.Helper()
	found := -1
	g.await("a leader", func() bool {
		found = slices.IndexFunc(among, func(m *member) bool { return info(m.Addr)["role"] == "master" })
		return found >= 0
	})
	return among[found]
}

// must repeats commands until the group has answered them all without an error, and returns the replies.
func (g *group) must(commands ...[]string) (replies []testkit.Reply) {
	g.t.Helper()
	turn := 0
	g.await(fmt.Sprintf("a reply to %.100q", commands[0]), func() bool {
		turn++
		c, err := testkit.TryDial(g.members[turn%len(g.members)].Public.Addr, waitLimit/4)
		if err != nil {
			return false
		}
		defer c.Close()
		replies, err = c.TryPipeline(commands...)
		return err == nil && !slices.ContainsFunc(replies, testkit.Reply.IsError)
	})
	return replies
}

// do is must for one command.
func (g *group) do(args ...string) testkit.Reply {
	g.t.Helper()
	return g.must(args)[0]
}

// compareDigests waits until the members and some other servers stand at the same offset, and compares their data.
func (g *group) compareDigests(addrs ...string) {
	g.t.Helper()
	for _, m := range g.members {
		addrs = append(addrs, m.Addr)
	}
	var digests []string
	g.await("the same offset on all servers", func() bool {
		before := commonPosition(addrs)
		digests = nil
		for _, addr := range addrs {
			if reply, err := ask(addr, waitLimit, "DEBUG", "DIGEST"); err == nil && !reply.IsError() {
				digests = append(digests, reply.Text)
			}
		}
		return before != "" && len(digests) == len(addrs) && commonPosition(addrs) == before
	})
	if len(slices.Compact(slices.Clone(digests))) != 1 {
		g.t.Fatalf("%v have the digests %v, want all equal", addrs, digests)
	}
}

// commonPosition returns the replication ID and offset that all servers have, or "" if they differ.
func commonPosition(addrs []string) (common string) {
	for _, addr := range addrs {
		fields := info(addr)
		position := fields["master_replid"] + ":" + fields["master_repl_offset"]
		current := fields["loading"] == "0" && fields["master_link_status"] != "down"
		if !current || common != "" && position != common {
			return ""
		}
		common = position
	}
	return common
}

// sever drops the packets between m and some others, in both directions.
func (g *group) sever(m *member, others ...*member) {
	m.machine.drop(g.t, machinesOf(others)...)
	for _, other := range others {
		other.machine.drop(g.t, m.machine)
	}
}

func (g *group) isolate(m *member) { g.sever(m, g.others(m)...) }

// reconnect ends all partitions.
func (g *group) reconnect() {
	for _, m := range g.network.members {
		m.machine.deliver(g.t, machinesOf(g.network.others(m))...)
	}
}

func machinesOf(members []*member) (machines []machine) {
	for _, m := range members {
		machines = append(machines, m.machine)
	}
	return machines
}

// pause returns when no thread of the members runs any more.
func (g *group) pause(members ...*member) {
	for _, m := range members {
		m.Process.Pause()
		m.paused = true
	}
}

func (g *group) killAll() {
	for _, m := range g.members {
		m.Kill()
	}
}

// restart kills the members, and starts them again.
func restart(members ...*member) {
	for _, m := range members {
		m.Kill()
	}
	for _, m := range members {
		m.Restart()
	}
}

func (m *member) resume() {
	if m.paused && m.Runs() {
		m.Process.Resume()
	}
	m.paused = false
}

// cutPower ends the members, and their disks lose what was not synced. It stops the processes first, because a sync
// that meets the cut may report a success that nobody would hear of on a real machine.
func (g *group) cutPower(members ...*member) {
	g.pause(members...)
	for _, m := range members {
		m.disk.Cut()
		m.Kill()
		m.disk.Restore()
		m.paused = false
	}
}

func (m *member) freeze() {
	m.disk.Freeze()
	m.frozen = true
}

func (g *group) thawAll() {
	for _, m := range g.members {
		if m.frozen {
			m.disk.Thaw()
			m.frozen = false
		}
	}
}

// folder holds the member's log and snapshots.
func (m *member) folder() string { return filepath.Join(m.disk.Path, "quorum") }

// terminate sends SIGTERM, and waits for an orderly exit.
func (g *group) terminate(m *member) {
	g.t.Helper()
	testkit.NoError(g.t, syscall.Kill(m.Process.Pid, syscall.SIGTERM))
	if code := m.Process.WaitExit(waitLimit); code != 0 {
		g.t.Fatalf("%s has ended with exit code %d, want 0", m.Listed, code)
	}
}

// logged counts how often a text stands in the members' logs.
func (g *group) logged(text string) (count int) {
	for _, m := range g.members {
		count += strings.Count(m.Process.Log(), text)
	}
	return count
}
