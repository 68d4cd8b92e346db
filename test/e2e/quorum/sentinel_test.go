package quorum

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// instanceOf returns the fields of an instance in either protocol.
func instanceOf(r testkit.Reply) (names []string, values map[string]string) {
	values = map[string]string{}
	for pair := range slices.Chunk(r.Texts(), 2) {
		names = append(names, pair[0])
		values[pair[0]] = pair[1]
	}
	return names, values
}

// portsAndFlags returns "port flags" for each instance in a list, sorted.
func portsAndFlags(list testkit.Reply) (all []string) {
	for _, instance := range list.Elems {
		_, f := instanceOf(instance)
		all = append(all, f["port"]+" "+f["flags"])
	}
	slices.Sort(all)
	return all
}

func awaitInstances(n *harness.Node, question string, want ...string) {
	n.T().Helper()
	slices.Sort(want)
	n.Await(fmt.Sprint(question, ": ", want), func() bool { return slices.Equal(portsAndFlags(n.Ask(question)), want) })
}

func TestNameForSentinelClientsIsShared(t *testing.T) {
	g := startThree(t)
	g.Members[1].Public.Run("CONFIG SET quorum-name shop")
	for _, m := range g.Members {
		m.AwaitReply("SENTINEL CKQUORUM shop", "OK")
	}
}

func TestSentinelAnswers(t *testing.T) {
	g := startThree(t, "quorum-name shop")
	leader, one, other := g.Members[0], g.Members[1], g.Members[2]
	for _, n := range []*harness.Node{leader.Node, one.Node, one.Public} {
		for _, name := range []string{"GET-MASTER-ADDR-BY-NAME", "GET-PRIMARY-ADDR-BY-NAME"} {
			if got := strings.Join(n.Do("SENTINEL", name, "shop").Texts(), ":"); got != leader.Public.Addr {
				t.Errorf("%s on port %s = %s, want %s", name, n.Port, got, leader.Public.Addr)
			}
		}
		awaitInstances(n, "SENTINEL MASTERS", leader.Public.Port+" master")
		awaitInstances(n, "SENTINEL SLAVES shop", one.Port+" slave", other.Port+" slave")
		n.Expect("+OK 3 usable Sentinels", "SENTINEL", "CKQUORUM", "shop")
		n.Expect("*-1", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
		n.Expect("-ERR No such master", "SENTINEL", "MASTER", "mymaster")
		n.Expect("-ERR unknown subcommand", "SENTINEL", "REMOVE", "shop")
	}
	awaitInstances(one.Node, "SENTINEL SENTINELS shop", leader.Port+" sentinel", other.Port+" sentinel")
	awaitInstances(leader.Public, "SENTINEL SENTINELS shop", one.Public.Port+" sentinel", other.Public.Port+" sentinel")

	other.Kill()
	awaitInstances(one.Node, "SENTINEL REPLICAS shop", one.Port+" slave", other.Port+" s_down,slave,disconnected")
	leader.Kill()
	one.AwaitReply("SENTINEL CKQUORUM shop", "NOQUORUM 1 usable")
	awaitInstances(one.Node, "SENTINEL MASTERS", one.Public.Port+" master")
}

func TestSentinelAnswersHaveTheFieldsOfASentinel(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	two := []harness.Kind{harness.Sigrun, harness.Sigrun}
	sentinel := harness.StartSentinelGroup(t, two, two).Sentinels[0]
	for _, proto := range []int{2, 3} {
		theirs, ours := sentinel.Dial(), g.Members[1].Dial()
		theirs.Hello(proto)
		ours.Hello(proto)
		for _, question := range []string{"MASTER", "REPLICAS", "SENTINELS"} {
			want := theirs.MustDo("SENTINEL", question, harness.MonitoredName)
			got := ours.MustDo("SENTINEL", question, "mymaster")
			if question != "MASTER" {
				want, got = want.Elems[0], got.Elems[0]
			}
			wanted, _ := instanceOf(want)
			wanted = slices.DeleteFunc(wanted, func(name string) bool { return name == "s-down-time" }) // after a stall
			if names, _ := instanceOf(got); got.Kind != want.Kind || !slices.Equal(names, wanted) {
				t.Errorf("RESP%d, %s:\n%v\nA Sentinel has:\n%v", proto, question, got, want)
			}
		}
	}
}

func TestSwitchMaster(t *testing.T) {
	g := startThree(t)
	old := g.Leader()
	replica := harness.StartMember(t, harness.Sigrun)
	replica.ReplicaOf(g.Members[1].Port)
	replica.AwaitField("master_link_status", "up")
	var subscribers []*testkit.Client
	for _, n := range []*harness.Node{replica, old.Node, g.Members[1].Node, g.Members[2].Node} {
		c := n.Dial()
		c.MustDo("SUBSCRIBE", "+switch-master")
		subscribers = append(subscribers, c)
	}
	expect := func(c *testkit.Client, want string) {
		t.Helper()
		if reply, err := c.ReceiveAny(); err != nil || reply.Texts()[2] != want {
			t.Errorf("got %v, %v instead of %q", reply, err, want)
		}
	}

	old.Expect("-ERR No such master", "SENTINEL", "FAILOVER", "other")
	old.Do("SENTINEL", "FAILOVER", "mymaster")
	old.AwaitField("role", "slave")
	leader := g.Leader()
	for _, c := range subscribers[1:] {
		expect(c, fmt.Sprintf("mymaster %s %s", old.Public.HostPort(), leader.Public.HostPort()))
	}
	leader.Do("PUBLISH", "+switch-master", "the first in the feed")
	for _, c := range subscribers {
		expect(c, "the first in the feed")
	}
}

func TestDataUsersMayAskSentinelQuestions(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader := g.Leader()
	leader.Run("ACL SETUSER safe on nopass ~* +@all -@dangerous")
	leader.Run("ACL SETUSER plain on nopass ~* +@read +@write +@connection")
	leader.Run("ACL SETUSER listed on nopass +sentinel|masters")
	for _, user := range []string{"safe", "plain", "listed"} {
		leader.Do("AUTH", user, "any")
		leader.Do("SENTINEL", "MASTERS")
		leader.Expect("-NOPERM", "SENTINEL", "FAILOVER", "mymaster")
	}
}

func TestServerWithoutAGroupIsNoSentinel(t *testing.T) {
	t.Parallel()
	n := harness.Sigrun.Start(t)
	n.Expect("-ERR unknown command", "SENTINEL", "MASTERS")
	n.Expect("-ERR Error in ACL SETUSER", "ACL", "SETUSER", "someone", "+sentinel")
}
