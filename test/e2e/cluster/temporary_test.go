package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// Each index is used in one way, which reaches only one node. The index "unused" is the youngest,
// so the others have outlived their time when that has gone.
func TestTemporaryIndexLivesWhileAnyNodeUsesIt(t *testing.T) {
	t.Parallel()
	c := create(t, 2, searchNode, searchNode, searchNode)
	first, second, replica := c.nodes[0], c.nodes[1], c.nodes[2]
	replica.do("READONLY")
	uses := map[string]func(){
		"written":   func() { first.client.Do("HSET", "written:{b}", "n", "1") },
		"explained": func() { second.client.Do("FT.EXPLAIN", "explained", "*") },
		"scripted":  func() { first.client.Do("EVAL", "return server.call('FT.SEARCH', 'scripted', '*')", "0") },
		"replica":   func() { replica.client.Do("FT.SEARCH", "replica", "*") },
	}
	define := func(name string) {
		first.do("FT.CREATE %s PREFIX 1 %[1]s: TEMPORARY 2 SCHEMA n NUMERIC", name)
		first.do("HSET %s:{b} n 1", name)
		second.do("HSET %s:{a} n 1", name)
	}
	testkit.Retry(t, 5, func() error { // a machine that stalls for seconds leaves the indexes idle
		first.do("FLUSHALL")
		second.do("FLUSHALL")
		for name := range uses {
			define(name)
		}
		define("unused")
		testkit.Eventually(t, "the end of the unused index", func() bool {
			for _, use := range uses {
				use()
			}
			time.Sleep(10 * time.Millisecond)
			return !strings.Contains(first.do("FT._LIST").String()+second.do("FT._LIST").String(), "unused")
		})
		for name := range uses {
			if first.do("EXISTS %s:{b}", name).Int()+second.do("EXISTS %s:{a}", name).Int() != 2 {
				return fmt.Errorf("the index %q has lost a document", name)
			}
		}
		return nil
	})
	for _, n := range c.nodes {
		n.await("DBSIZE", ":0")
		n.await("FT._LIST", "*0")
	}
}

// markedIndex returns three primaries with the index i and a document each, which are all marked. The
// test goes on in the role of the node that has found the index idle.
func markedIndex(t *testing.T) (first, second, third *node) {
	c := create(t, 3, searchNode, searchNode, searchNode)
	c.nodes[0].do(longLivedIndex)
	for i, n := range c.nodes {
		n.do("HSET %s n 1", shardKeys[i])
	}
	for _, n := range c.nodes {
		n.do("FT._IDLE i MARK")
	}
	return c.nodes[0], c.nodes[1], c.nodes[2]
}

const longLivedIndex = "FT.CREATE i TEMPORARY 100000 SKIPINITIALSCAN SCHEMA n NUMERIC"

// shardKeys has a key for each of three shards.
var shardKeys = []string{"b", "c", "a"}

func TestUseBeforeTheFirstDropKeepsTheIndex(t *testing.T) {
	t.Parallel()
	first, second, third := markedIndex(t)
	second.do("HSET c n 2")
	for _, n := range []*node{first, third} {
		testkit.Eventually(t, "the news of the use", func() bool { return n.idleCalls() > 1 })
	}
	for _, n := range []*node{first, second, third} {
		n.expect("$-1", "FT.DROPMARKED", "i")
	}
	first.expect("*1\r\n:3", "FT.SEARCH", "i", "*", "LIMIT", "0", "0")
}

func TestUseAfterTheFirstDropKeepsItsDocuments(t *testing.T) {
	t.Parallel()
	first, second, third := markedIndex(t)
	first.expect("+OK", "FT.DROPMARKED", "i")
	first.expect(":0", "DBSIZE")
	second.do("HSET c n 2")
	second.expect("$-1", "FT.DROPMARKED", "i")
	for _, n := range []*node{second, third} { // the third has missed its FT.DROPMARKED
		n.await("FT._LIST", "*0")
	}
	second.expect("$1\r\n2", "HGET", "c", "n")
}

func TestIndexCreatedDuringItsExpiryStays(t *testing.T) {
	t.Parallel()
	first, second, third := markedIndex(t)
	first.expect("+OK", "FT.DROPMARKED", "i")
	first.do(longLivedIndex)
	for _, n := range []*node{first, second, third} {
		n.expect("$-1", "FT.DROPMARKED", "i")
	}
	first.expect("*1\r\n:2", "FT.SEARCH", "i", "*", "LIMIT", "0", "0")
}

// The command may reach one node just before its mark, and another after its drop.
func TestCreatingAnIndexAgainIsAUse(t *testing.T) {
	t.Parallel()
	c := create(t, 2, searchNode, searchNode)
	first, second := c.nodes[0], c.nodes[1]
	first.do(longLivedIndex)
	const aWhile = 500 // milliseconds
	testkit.Retry(t, 5, func() error {
		testkit.Eventually(t, "an idle index", func() bool { return second.do("FT._IDLE i").Int() > aWhile })
		expect(t, first.client.Do(strings.Fields(longLivedIndex)...), "already exists")
		if idle := second.do("FT._IDLE i").Int(); idle > aWhile {
			return fmt.Errorf("the index has been idle for %d ms", idle)
		}
		return nil
	})
}

// A primary that has restarted has lost its mark. Its replica must not report the same use for ever.
func TestReplicaLeavesADisputeToItsPrimary(t *testing.T) {
	t.Parallel()
	c := create(t, 2, searchNode, searchNode, searchNode)
	primary, other, replica := c.nodes[0], c.nodes[1], c.nodes[2]
	primary.do(longLivedIndex)
	replica.await("FT._LIST", "*1")
	replica.do("FT._IDLE i MARK")
	other.do("FT._IDLE i MARK")
	other.expect("+OK", "FT.DROPMARKED", "i")
	replica.do("READONLY")
	replica.do("FT.EXPLAIN i *")
	testkit.Eventually(t, "an idle index", func() bool { return replica.do("FT._IDLE i").Int() > 0 })
	if primary.idleCalls() == 0 {
		t.Error("the primary has not heard of the use")
	}
}

// idleCalls returns how often n has run FT._IDLE.
func (n *node) idleCalls() (calls int) {
	_, rest, _ := strings.Cut(n.do("INFO commandstats").Text, "cmdstat_ft._idle:calls=")
	_, _ = fmt.Sscanf(rest, "%d", &calls) // no line means no calls
	return calls
}
