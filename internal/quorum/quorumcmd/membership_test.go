package quorumcmd

import (
	"fmt"
	"slices"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
)

// allRoles is a group with a member in each role, as its follower sees it. Each host has the name of its role.
func allRoles() (s member.Status) {
	for i, role := range []quorum.Role{
		quorum.RoleDown, quorum.RoleLeader, quorum.RoleLoading, quorum.RoleFollower, quorum.RoleJoining,
	} {
		m := quorum.MemberStatus{Role: role, Facts: quorum.Facts{Version: "0.1.0"}}
		m.ID, m.Addr, m.LocalPort = quorum.ID(i+1), quorum.Addr{Host: string(role), Port: 6379, LinkPort: 16379}, 6380
		s.Members = append(s.Members, m)
	}
	s.Leader, s.Self, s.CommitOffset = s.Members[1].Addr, s.Members[3].Member, 100
	return s
}

func expectLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// summary returns the address and the flags of an instance.
func summary(f fields) string {
	value := func(name any) any { return f[slices.Index(f, name)+1] }
	return fmt.Sprintf("%v:%v %v", value("ip"), value("port"), value("flags"))
}

func TestSentinelClientsReadOnlyFromLoadedFollowers(t *testing.T) {
	g := watched{membership: newMembership(allRoles())}
	got := []string{summary(g.primaryFields())}
	for _, m := range g.replicas {
		got = append(got, summary(g.replicaFields(m)))
	}
	expectLines(t, got,
		"leader:6379 master",
		"down:6380 s_down,slave,disconnected",
		"loading:6380 s_down,slave,disconnected",
		"follower:6380 slave",
		"joining:6380 s_down,slave,disconnected")
}

func TestOtherSentinelsHaveTheKindOfPortThatWasAsked(t *testing.T) {
	for public, port := range map[bool]string{true: "6379", false: "6380"} {
		g := watched{membership: newMembership(allRoles()), public: public}
		var got []string
		for _, m := range g.others() {
			got = append(got, summary(g.sentinelFields(m)))
		}
		expectLines(t, got, "down:"+port+" s_down,sentinel,disconnected",
			"leader:"+port+" sentinel", "loading:"+port+" sentinel", "joining:"+port+" sentinel")
	}
}

func TestMemberStandsInForAMissingLeader(t *testing.T) {
	s := allRoles()
	s.Leader = quorum.Addr{}
	if r := newMembership(s); r.primary.Addr != s.Self.Addr || len(r.replicas) != len(s.Members)-1 {
		t.Errorf("primary = %v with %d replicas, want %v with %d",
			r.primary.Addr, len(r.replicas), s.Self.Addr, len(s.Members)-1)
	}
}

func TestClusterNodes(t *testing.T) {
	nodes := newMembership(allRoles()).clusterNodes(topology.Client{TLS: true}, hashslot.All(), 0)
	if first := nodes[0]; !first.Flags.Any(wire.Myself) || first.Address.Hostname != "follower" {
		t.Errorf("first node = %+v, want the follower, flagged as myself", first)
	}
	var got []string
	for _, n := range nodes {
		got = append(got, fmt.Sprintf("%s:%d slots=%v failed=%v offset=%d",
			n.Address.Hostname, n.Address.TLSPort, !n.Slots.Empty(), n.Flags.Any(wire.Failed), n.Offset))
	}
	slices.Sort(got)
	expectLines(t, got,
		"down:6380 slots=false failed=true offset=0",
		"follower:6380 slots=false failed=false offset=1", // clients take 0 for a replica that is loading
		"joining:6380 slots=false failed=false offset=0",
		"leader:6379 slots=true failed=false offset=100",
		"loading:6380 slots=false failed=false offset=0")
}
