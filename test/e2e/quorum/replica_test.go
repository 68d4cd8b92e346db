package quorum

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// sampleArguments are for the commands that would only complain if all their arguments were 1.
var sampleArguments = map[string]string{
	"acl setuser": "reader on", "acl deluser": "nobody", "acl dryrun": "default ping", "config set": "timeout 0",
	"client capa": "redirect", "client no-evict": "on", "client no-touch": "on", "client reply": "on",
	"client setinfo": "lib-name any", "client tracking": "on", "client kill": "id 99999", "client pause": "0",
	"client import-source": "off", "cluster slot-stats": "slotsrange 1 1", "clusterscan": "0-{1}-0",
	"commandlog get": "1 slow", "commandlog len": "slow", "commandlog reset": "slow", "debug": "sleep 0",
	"command getkeys": "get 1", "command getkeysandflags": "get 1", "select": "0",
	"eval": "return(1) 1 1", "eval_ro": "return(1) 1 1", "evalsha": "1 1 1", "evalsha_ro": "1 1 1",
	"fcall": "1 1 1", "fcall_ro": "1 1 1", "script load": "return(1)", "script debug": "no",
	"xread": "streams 1 0", "xreadgroup": "group 1 1 streams 1 0",
}

// notCompared are the commands that would spoil the answers to later ones, and those that edit a table of nodes, which
// a group does not have.
var notCompared = []string{
	"shutdown", "sync", "psync", "bgsave", "bgrewriteaof", "cluster failover",
	"cluster bumpepoch", "cluster delslots", "cluster delslotsrange", "cluster flushslots", "cluster reset",
	"msetex", // Valkey 9.1.2 says READONLY, where every other write with keys gets MOVED
}

// commandLines returns a line for each command in the table of a server.
func commandLines(n *harness.Node) (lines [][]string) {
	for _, fullName := range n.Run("COMMAND LIST").Texts() {
		name := strings.ReplaceAll(fullName, "|", " ")
		arity := int(n.Do("COMMAND", "INFO", fullName).Elems[0].Elems[1].Int())
		words := strings.Fields(name + " " + sampleArguments[name])
		for len(words) < max(arity, -arity) {
			words = append(words, "1")
		}
		if !slices.Contains(notCompared, name) {
			lines = append(lines, words)
		}
	}
	return lines
}

// verdict runs a command on a new connection, and returns "accepted" or the code of its error.
func verdict(n *harness.Node, mode string, words []string) string {
	c := n.Dial()
	defer c.Close()
	c.MustDo(mode)
	c.Send(words...)
	switch reply, err := c.ReceiveAny(); {
	case err != nil:
		return err.Error()
	case reply.IsError():
		return strings.Fields(reply.Text)[0]
	}
	return "accepted"
}

func TestFollowerAcceptsWhatAReplicaOfValkeyAccepts(t *testing.T) {
	harness.Need(t, harness.Valkey)
	testkit.Slow(t)
	follower := startThree(t, clustered).Followers()[0]
	replica := harness.StartCluster(t, 1, harness.Valkey, harness.Valkey).Replica(0)
	for _, words := range commandLines(replica) {
		for _, mode := range []string{"READWRITE", "READONLY"} {
			want := verdict(replica, mode, words)
			if got := verdict(follower.Node, mode, words); got != want {
				t.Errorf("%q after %s: got %s, want %s", words, mode, got, want)
			}
			if want != "MOVED" { // on the public port, the leader answers such a command
				continue
			}
			if got := verdict(follower.Public, mode, words); got != want {
				t.Errorf("%q after %s on the public port: got %s, want %s", words, mode, got, want)
			}
		}
	}
}

func TestFollowerForwardsWhatNeedsTheLeader(t *testing.T) {
	s := startShards(t, 2, 2)
	s.Add(1)
	for i, g := range s.Groups {
		follower, elsewhere := g.Followers()[0], s.Leader(1-i)
		follower.Run("CONFIG SET maxmemory-samples 1%d", i)
		follower.Run("ACL SETUSER admin reset on >old +@all &*")
		setting := fmt.Sprintf("*2\r\n$17\r\nmaxmemory-samples\r\n$2\r\n1%d", i)
		for _, n := range []*harness.Node{follower.Node, elsewhere} {
			n.Expect(setting, "CONFIG", "GET", "maxmemory-samples")
		}

		subscriber, c := elsewhere.Dial(), follower.Dial()
		subscriber.MustDo("SUBSCRIBE", "news")
		c.MustDo("AUTH", "admin", "old")
		c.MustDo("ACL", "SETUSER", "admin", "resetpass", ">new")
		sendLines(t, c, "PUBLISH news 1", "PUBLISH news 2")
		for _, message := range []string{"1", "2"} {
			expectReply(t, c, ":0")
			expectReply(t, subscriber, "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\n"+message)
		}
		follower.Expect(":1", "ACL", "DELUSER", "admin")
		expectClosed(t, c)
		subscriber.MustDo("UNSUBSCRIBE")
	}
}

func TestLeaderRefusesALoginThatOnlyAFollowerAccepts(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	k := harness.Sigrun.With(clustered)
	g := harness.PlanGroup(t, k, k)
	g.Members[0].Start("user admin on >new +@all")
	g.Members[1].Start("user admin on >revoked +@all")
	g.Settle()
	c := g.Members[1].Dial()
	sendLines(t, c, "AUTH admin revoked", "ACL SETUSER intruder on")
	expectReply(t, c, "+OK")
	expectReply(t, c, "-TRYAGAIN")
	g.Leader().Expect("$-1", "ACL", "GETUSER", "intruder")
}

func TestClusterFailoverPromotesAFollower(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, clustered)
	one, other := g.Members[1], g.Members[2]
	expectError(one.Node, "CLUSTER FAILOVER TAKEOVER", "not allowed in a quorum group")
	one.AwaitReply("CLUSTER FAILOVER", "+OK")
	one.Await("the lead", one.Leads)
	g.Settle()
	other.Public.AwaitReply("CLUSTER FAILOVER", "+OK")
	other.Await("the lead", other.Leads)
}
