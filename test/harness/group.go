package harness

import (
	"cmp"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// GroupSettings are the defaults of a Group. With them a stalled machine causes no election. A leader whose process
// dies is replaced all the same.
var GroupSettings = []string{
	"quorum-secret " + GroupSecret,
	"quorum-timeout 60000",
	"repl-diskless-sync-delay 0",
	"repl-ping-replica-period 36000",
	"repl-timeout 72000",
}

// GroupSecret is the quorum-secret of a Group.
const GroupSecret = "a-secret-of-more-than-32-characters"

// Group is a quorum group.
type Group struct {
	Members []*Member
	t       testing.TB
}

// Member is a place in a Group. Its Node talks to the local port, and so always to this very server. That is nil until
// Start.
type Member struct {
	*Node
	// Public talks to the member's port, which leads to the leader. Its connection closes when the leader changes.
	Public *Node
	Listed string // as in quorum-members
	Dir    string

	kind      Kind
	group     *Group
	localPort int
}

// StartGroup starts a member of each kind, and returns when the group has formed. The first is its leader.
func StartGroup(t testing.TB, kinds ...Kind) *Group {
	t.Helper()
	g := PlanGroup(t, kinds...)
	for _, m := range g.Members {
		m.Start()
	}
	g.Settle()
	return g
}

// PlanGroup chooses ports and folders for a member of each kind, and starts none.
func PlanGroup(t testing.TB, kinds ...Kind) *Group {
	t.Helper()
	g := &Group{t: t}
	for _, k := range kinds {
		g.Plan(k)
	}
	return g
}

// Plan adds a member to Members, and so to the list of those that start later. It does not start it.
func (g *Group) Plan(k Kind) *Member {
	t := g.t
	t.Helper()
	addr := net.JoinHostPort(cmp.Or(k.Host, Host), FreePort(t))
	m := &Member{
		Public: Attach(t, addr), Listed: addr + "@" + FreePort(t), Dir: t.TempDir(),
		kind: k, group: g, localPort: testkit.FreePort(t),
	}
	m.Public.Kind = k
	g.Members = append(g.Members, m)
	return m
}

// List returns the value of quorum-members.
func (g *Group) List() string {
	var words []string
	for _, m := range g.Members {
		words = append(words, m.Listed)
	}
	return strings.Join(words, " ")
}

// Start starts the member for the first time, and does not wait for the group. Restart keeps the settings.
func (m *Member) Start(settings ...string) {
	t := m.group.t
	t.Helper()
	own := []string{
		"port " + m.Public.Port, "quorum-local-port " + strconv.Itoa(m.localPort), "quorum-members " + m.group.List(),
	}
	program := testkit.Program{Port: m.localPort, Dir: m.Dir, MayLoad: true}
	m.Node = m.kind.withDefaults(GroupSettings...).start(t, program, "", append(own, settings...))
	m.Node.Reconnects = true // a deposed leader closes all connections
}

// Runs reports whether the member has a process.
func (m *Member) Runs() bool { return m.Node != nil && !m.Process.Exited() }

// Wipe removes the group's files of a member that is not running.
func (m *Member) Wipe() {
	testkit.NoError(m.group.t, os.RemoveAll(filepath.Join(m.Dir, "quorum")))
}

// Leads reports whether the member runs and serves as the leader.
func (m *Member) Leads() bool { return m.Runs() && m.Info("replication")["role"] == "master" }

// Leader waits until one of the running members serves, and returns it. None of them may be paused.
func (g *Group) Leader() (leader *Member) {
	g.t.Helper()
	Await(g.t, "a leader", func() bool {
		for _, m := range g.Members {
			if m.Leads() {
				leader = m
				return true
			}
		}
		return false
	})
	return leader
}

// Followers returns the running members other than the Leader.
func (g *Group) Followers() (followers []*Member) {
	g.t.Helper()
	leader := g.Leader()
	for _, m := range g.Members {
		if m != leader && m.Runs() {
			followers = append(followers, m)
		}
	}
	return followers
}

// Settle waits until all running members say that the group is ok, under the same leader. It drops the connections of
// Public, which may belong to an earlier one.
func (g *Group) Settle() {
	g.t.Helper()
	await(g.t, cmp.Or(g.Members[0].kind.WaitLimit, defaultWaitLimit), "the state ok on all members", func() bool {
		terms := map[string]bool{}
		for _, m := range g.Members {
			if !m.Runs() {
				continue
			}
			info := m.Info("quorum")
			terms[info["quorum_term"]] = true
			if !isSettled(info) {
				return false
			}
		}
		return len(terms) == 1
	})
	for _, m := range g.Members {
		m.Public.Disconnect()
	}
}

// isSettled reports whether INFO quorum shows a group that is ok, or that lacks only a third member for that.
func isSettled(info map[string]string) bool {
	switch {
	case info["member2"] != "":
		return info["quorum_state"] == "ok"
	case info["member1"] != "":
		return info["quorum_state"] == "degraded" && info["quorum_voters_up"] == "2"
	}
	return info["quorum_state"] == "degraded" && info["quorum_voters_up"] == "1"
}

// Converge is like Agree, but fails the test if the members differ, or if one of them has ever logged a difference.
func (g *Group) Converge() {
	g.t.Helper()
	difference := g.findDifference()
	for _, m := range g.Followers() {
		if strings.Contains(m.Process.Log(), "data differ from the leader's") {
			g.t.Fatalf("%s has found a difference to the leader", m.Listed)
		}
	}
	if difference != "" {
		g.t.Fatal(difference)
	}
}

// Agree waits until the running members have applied all that the leader has, and reports whether they have the same
// digest. No client may be writing. It allows for keys that the leader expires or evicts meanwhile.
func (g *Group) Agree() bool {
	g.t.Helper()
	return g.findDifference() == ""
}

func (g *Group) findDifference() string {
	g.t.Helper()
	leader := g.Leader()
	var followers []*Node
	for _, m := range g.Followers() {
		followers = append(followers, m.Node)
	}
	return leader.findDifference(followers)
}
