package fanout_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// The results of searches are compared with those of one server in test/e2e/cluster. This test is
// about reaching the nodes.
func TestQueriesReachAllPrimaries(t *testing.T) {
	t.Parallel()
	testkit.NeedModule(t, "search")
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	here, there := c.Nodes[0], c.Nodes[1]
	expectTags := func(when string) {
		t.Helper()
		got := here.Run("FT.TAGVALS index tag").Texts()
		if !slices.Equal(got, []string{"a", "b", "c"}) {
			t.Errorf("%s: tags = %q, want a, b and c", when, got)
		}
	}

	here.Run("FT.CREATE index SCHEMA tag TAG")
	here.Run("HSET b tag b") // in slot 3300
	here.Run("HSET c tag c")
	there.Run("HSET a tag a")
	expectTags("at first")

	there.Run("ACL SETUSER somebody") // an ACL change closes the connections from other nodes
	expectTags("after a change of the users")

	added := harness.StartClusterNode(t, harness.Sigrun)
	added.Run("CLUSTER SET-CONFIG-EPOCH 3")
	c.Add(added)
	c.Agree()
	added.AwaitReply("FT._LIST", "index")

	added.Run("CLUSTER SETSLOT 3300 IMPORTING %s", here.ID)
	here.Run("CLUSTER SETSLOT 3300 MIGRATING %s", added.ID)
	here.Run("MIGRATE %s %s b 0 60000", added.Host, added.Port)
	expectTags("with a key on a node without slots")

	there.Kill()
	here.Expect("-CLUSTERDOWN Node "+there.ID+" did not answer", "FT.TAGVALS", "index", "tag")
	if got := here.Ask("FT.CREATE second SCHEMA tag TAG").Text; !strings.HasSuffix(got, "to complete it") {
		t.Errorf("FT.CREATE with a node down = %q, want advice to repeat the command", got)
	}
}

func TestActingForAnotherUser(t *testing.T) {
	t.Parallel()
	n := harness.StartClusterNode(t, harness.Sigrun)
	n.Run("ACL SETUSER client on >unknown +@all")
	n.Run("ACL SETUSER disabled off +@all")
	n.Run("ACL SETUSER mighty on nopass +@all")
	n.Run("ACL SETUSER limited on nopass +@all -acl|setuser")
	for _, c := range []struct{ login, actFor, want string }{
		{"mighty", "client", "client"},
		{"mighty", "disabled", "mighty"},
		{"mighty", "nobody", "mighty"},
		{"limited", "limited", "limited"},
		{"limited", "client", "limited"},
	} {
		conn := n.Dial()
		conn.MustDo("AUTH", c.login, "any")
		reply := conn.Do("FT._FANOUT", c.actFor)
		user := conn.MustDo("ACL", "WHOAMI").Text
		if user != c.want || reply.IsOK() != (c.want == c.actFor) {
			t.Errorf("%s acting for %s: got %v and user %s, want user %s (OK: %t)",
				c.login, c.actFor, reply, user, c.want, c.want == c.actFor)
		}
	}
}

// Concurrent queries have to wait for memory both when computing the local result and when merging.
func TestQueriesWaitForEachOthersMemory(t *testing.T) {
	t.Parallel()
	testkit.NeedModule(t, "search")
	const documents, clients = 8000, 16
	query := strings.Fields("FT.AGGREGATE i * TIMEOUT 0 LOAD 1 @t SORTBY 2 @t ASC MAX 100000 " +
		"GROUPBY 0 REDUCE COUNT 0 AS n")
	here := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun).Nodes[0]
	here.Run("FT.CREATE i SCHEMA n NUMERIC")
	var writes [][]string
	for i := range documents {
		writes = append(writes, []string{"HSET", fmt.Sprint("{b}", i), "t", fmt.Sprintf("%0300d", i), "n", "1"})
	}
	here.Client().Pipeline(writes...)
	here.Run("CONFIG SET maxmemory 40mb cluster-node-timeout 600000")

	var all []*testkit.Client
	for i := range clients {
		all = append(all, here.Dial())
		testkit.NoError(t, all[i].SendRaw(testkit.AppendCommand(nil, query...)))
	}
	for _, c := range all {
		reply, err := c.Receive()
		if err != nil || len(reply.Elems) != 2 || reply.Elems[1].Elems[1].Int() != documents {
			t.Fatalf("got %v, %v; want one row with the count %v", reply, err, documents)
		}
	}
}
