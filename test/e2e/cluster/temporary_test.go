package cluster

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// Each index is used in one way, which reaches only one node. The index "unused" is the youngest,
// so the others have outlived their time when that has gone.
func TestTemporaryIndexLivesWhileAnyNodeUsesIt(t *testing.T) {
	testkit.Long(t, "it waits for an index to be idle")
	t.Parallel()
	c := create(t, 2, searchNode, searchNode, searchNode)
	first, second, replica := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	replica.Run("READONLY")
	uses := map[string]func(){
		"written":   func() { first.Try("HSET", "written:{b}", "n", "1") },
		"explained": func() { second.Try("FT.EXPLAIN", "explained", "*") },
		"scripted":  func() { first.Try("EVAL", "return server.call('FT.SEARCH', 'scripted', '*', 'LOCALONLY')", "0") },
		"replica":   func() { replica.Try("FT.SEARCH", "replica", "*") },
	}
	define := func(name string) {
		first.Run("FT.CREATE %s PREFIX 1 %[1]s: TEMPORARY 2 SCHEMA n NUMERIC", name)
		first.Run("HSET %s:{b} n 1", name)
		second.Run("HSET %s:{a} n 1", name)
	}
	for name := range uses {
		define(name)
	}
	define("unused")
	harness.Await(t, "the end of the unused index", func() bool {
		for _, use := range uses {
			use()
		}
		time.Sleep(10 * time.Millisecond)
		return !strings.Contains(first.Run("FT._LIST").String()+second.Run("FT._LIST").String(), "unused")
	})
	for name := range uses {
		if first.Run("EXISTS %s:{b}", name).Int()+second.Run("EXISTS %s:{a}", name).Int() != 2 {
			t.Errorf("the index %q has lost a document", name)
		}
	}
	for _, n := range c.Nodes {
		n.AwaitReply("DBSIZE", ":0")
		n.AwaitReply("FT._LIST", "*0")
	}
}

// markedIndex returns three primaries with the index i and a document each, which are all marked. The
// test goes on in the role of the node that has found the index idle.
func markedIndex(t *testing.T) (first, second, third *harness.Node) {
	c := create(t, 3, searchNode, searchNode, searchNode)
	c.Nodes[0].Run(longLivedIndex)
	for i, n := range c.Nodes {
		n.Run("HSET %s n 1", harness.ShardKeys[i])
	}
	for _, n := range c.Nodes {
		n.Run("FT._IDLE i MARK")
	}
	return c.Nodes[0], c.Nodes[1], c.Nodes[2]
}

const longLivedIndex = "FT.CREATE i TEMPORARY 100000 SKIPINITIALSCAN SCHEMA n NUMERIC"

func TestUseBeforeTheFirstDropKeepsTheIndex(t *testing.T) {
	t.Parallel()
	first, second, third := markedIndex(t)
	second.Run("HSET c n 2")
	for _, n := range []*harness.Node{first, third} {
		harness.Await(t, "the news of the use", func() bool { return idleCalls(n) > 1 })
	}
	for _, n := range []*harness.Node{first, second, third} {
		n.Expect("$-1", "FT.DROPMARKED", "i")
	}
	first.Expect("*1\r\n:3", "FT.SEARCH", "i", "*", "LIMIT", "0", "0")
}

func TestUseAfterTheFirstDropKeepsItsDocuments(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	first, second, third := markedIndex(t)
	first.Expect("+OK", "FT.DROPMARKED", "i")
	first.Expect(":0", "DBSIZE")
	second.Run("HSET c n 2")
	second.Expect("$-1", "FT.DROPMARKED", "i")
	for _, n := range []*harness.Node{second, third} { // the third has missed its FT.DROPMARKED
		n.AwaitReply("FT._LIST", "*0")
	}
	second.Expect("$1\r\n2", "HGET", "c", "n")
}

func TestIndexCreatedDuringItsExpiryStays(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	first, second, third := markedIndex(t)
	first.Expect("+OK", "FT.DROPMARKED", "i")
	first.Run(longLivedIndex)
	for _, n := range []*harness.Node{first, second, third} {
		n.Expect("$-1", "FT.DROPMARKED", "i")
	}
	first.Expect("*1\r\n:2", "FT.SEARCH", "i", "*", "LIMIT", "0", "0")
}

// The command may reach one node just before its mark, and another after its drop.
func TestCreatingAnIndexAgainIsAUse(t *testing.T) {
	testkit.Long(t, "it waits for an index to be idle")
	t.Parallel()
	c := create(t, 2, searchNode, searchNode)
	first, second := c.Nodes[0], c.Nodes[1]
	first.Run(longLivedIndex)
	const aWhile = 500 // milliseconds
	harness.Await(t, "an idle index", func() bool { return second.Run("FT._IDLE i").Int() > aWhile })
	began := time.Now()
	expect(t, first.Try(strings.Fields(longLivedIndex)...), "already exists")
	idle := second.Run("FT._IDLE i").Int()
	if most := time.Since(began).Milliseconds() + aWhile/2; idle > most { // the server's clock moves in steps
		t.Errorf("the index has been idle for %d ms, want at most %d", idle, most)
	}
}

// A primary that has restarted has lost its mark. Its replica must not report the same use for ever.
func TestReplicaLeavesADisputeToItsPrimary(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	c := create(t, 2, searchNode, searchNode, searchNode)
	primary, other, replica := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	primary.Run(longLivedIndex)
	replica.AwaitReply("FT._LIST", "*1")
	replica.Run("FT._IDLE i MARK")
	other.Run("FT._IDLE i MARK")
	other.Expect("+OK", "FT.DROPMARKED", "i")
	replica.Run("READONLY")
	replica.Run("FT.EXPLAIN i *")
	harness.Await(t, "an idle index", func() bool { return replica.Run("FT._IDLE i").Int() > 0 })
	if idleCalls(primary) == 0 {
		t.Error("the primary has not heard of the use")
	}
}

// idleCalls returns how often n has run FT._IDLE.
func idleCalls(n *harness.Node) int {
	calls, _ := strconv.Atoi(n.Info("commandstats").Parts("cmdstat_ft._idle")["calls"]) // no line means no calls
	return calls
}
