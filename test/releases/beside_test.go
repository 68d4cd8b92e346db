package releases

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// installation is a link to a program, which a test replaces as a package manager would.
type installation struct {
	t    *testing.T
	path string
}

func install(t *testing.T, p program) installation {
	in := installation{t, filepath.Join(t.TempDir(), "sigrun")}
	testkit.NoError(t, os.Symlink(string(p), in.path))
	return in
}

func (in installation) kind(settings ...string) harness.Kind {
	return program(in.path).kind(settings...)
}

func (in installation) upgrade(m *harness.Member) {
	m.Process.Stop()
	testkit.NoError(in.t, os.Remove(in.path))
	testkit.NoError(in.t, os.Symlink(string(current(in.t)), in.path))
	m.Restart()
}

// isTooOld reports whether the format level of a formed group of a release is too low to run beside this tree.
func isTooOld(g *harness.Group) bool {
	leader := g.Leader()
	leader.Run("SET {a}probe 1") // older releases raise the level with the change that follows the forming
	leader.Run("CONFIG SET maxmemory-samples 6")
	leader.Run("DEL {a}probe")
	return leader.Number("quorum_format_level") < quorum.OldestLevel
}

const tooOld = "too old to work with this one"

func TestUpgradeMemberByMember(t *testing.T) {
	p := releasedProgram(t)
	ins := []installation{install(t, p), install(t, p), install(t, p)}
	g := harness.StartGroup(t, ins[0].kind(), ins[1].kind(), ins[2].kind())
	setRemoved(p, g.Leader().Node)
	writeAll(t, g.Leader().Node, func() { takeSnapshots(g) })
	want := recordAll(t, g.Leader().Node)
	if isTooOld(g) {
		ins[2].upgrade(g.Members[2])
		g.Members[2].AwaitReply("INFO quorum", tooOld)
		g.Members[2].AwaitField("quorum_leader", "")
		t.Log(g.Members[2].Field("quorum_problem"))
		g.Members[0].Kill()
		ins[1].upgrade(g.Members[1])
		ins[0].upgrade(g.Members[0])
		g.Settle()
		want.expect(g.Leader().Node)
		return
	}
	for i, m := range g.Members {
		ins[i].upgrade(m)
		g.Settle()
		eachLeads(t, g, want)
		m.AwaitField("quorum_problem", "")
		if p.has("@sigrun", "maxmemory-uncompressed") {
			m.Process.WaitLog("Skipping 'maxmemory-uncompressed'")
		}
	}
}

// eachLeads has each member lead in turn, and take changes through all.
func eachLeads(t *testing.T, g *harness.Group, want *recording) {
	for _, next := range g.Members {
		if leader := g.Leader(); leader != next {
			leader.AwaitReply("FAILOVER TO "+next.Public.HostPort(), "+OK")
			harness.Await(t, "the handover", next.Leads)
			g.Settle()
		}
		for i, m := range g.Members {
			role := "role" + strconv.Itoa(i)
			m.Public.Run("ACL SETROLE %s +get", role)
			m.Public.Run("SET {a}passing 1")
			m.Public.Run("DEL {a}passing")
			m.Public.Run("ACL DELROLE %s", role)
		}
		g.Converge()
		want.expect(next.Node)
	}
}

func TestNewGroupOfBothReleases(t *testing.T) {
	old := releasedProgram(t).kind()
	if isTooOld(harness.StartGroup(t, old, old, old)) {
		g := harness.PlanGroup(t, harness.Sigrun, old, old)
		for _, m := range g.Members {
			m.Start()
		}
		g.Members[0].AwaitReply("INFO quorum", tooOld)
		return
	}
	for _, kinds := range [][]harness.Kind{{old, harness.Sigrun, harness.Sigrun}, {harness.Sigrun, old, old}} {
		g := harness.StartGroup(t, kinds...)
		writeAll(t, g.Leader().Node, func() {})
		eachLeads(t, g, recordAll(t, g.Leader().Node))
		g.Leader().ExpectNumber("quorum_format_level", quorum.OldestLevel)
	}
}

func TestUpgradeShardByShard(t *testing.T) {
	p := releasedProgram(t)
	if !p.has("@sigrun", "quorum-sharded") {
		t.Skip("the release has no shards")
	}
	ins := []installation{install(t, p), install(t, p)}
	start := func(in installation) *harness.Group {
		return harness.StartGroup(t, in.kind(harness.Sharded.Settings...).With("cluster-databases 16"))
	}
	s := harness.ShardsOf(t, start(ins[0]), start(ins[1]))
	s.Add()
	refused := isTooOld(s.Groups[0])
	writeAll(t, s.Coordinator(), func() {})
	want := recordAll(t, s.Coordinator())
	s.Add(1)
	ins[0].upgrade(s.Groups[0].Members[0])
	if refused {
		s.Coordinator().AwaitReply("INFO shards", tooOld)
	} else {
		s.Remove(1)
		want.expect(s.Coordinator())
		s.Add(1)
	}
	ins[1].upgrade(s.Groups[1].Members[0])
	s.AwaitMoves()
	s.Remove(1)
	want.expect(s.Coordinator())
}
