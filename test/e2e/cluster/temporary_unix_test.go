//go:build unix

package cluster

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// One node is slow to say that the index is idle. Meanwhile another, which has said so, takes a write.
func TestWriteDuringAnExpiryKeepsTheIndex(t *testing.T) {
	testkit.Long(t, "it waits for an index to expire, twice")
	t.Parallel()
	c := create(t, 3, searchNode, searchNode, searchNode)
	keys := map[*harness.Node]string{}
	for i, n := range c.Nodes {
		keys[n] = harness.ShardKeys[i]
	}
	byID := slices.Clone(c.Nodes)
	slices.SortFunc(byID, func(a, b *harness.Node) int { return strings.Compare(a.ID, b.ID) })
	dropping, written, slow := byID[0], byID[1], byID[2]
	before := idleCalls(written)
	dropping.Run("FT.CREATE i TEMPORARY 2 SCHEMA n NUMERIC")
	for _, n := range []*harness.Node{slow, written, dropping} {
		n.Run("HSET %s n 1", keys[n])
	}
	slow.Process.Pause()
	askedAgain := func() bool { return idleCalls(written) > before || len(written.Run("FT._LIST").Elems) == 0 }
	harness.Await(t, "the first question", askedAgain)
	written.Run("HSET %s n 2", keys[written])
	before = idleCalls(written) + 1 // the slow node asks too, once it runs
	slow.Process.Resume()
	harness.Await(t, "the next step of the expiry", askedAgain)
	if found := dropping.Try("FT.SEARCH", "i", "*", "LIMIT", "0", "0"); string(found.Raw) != "*1\r\n:3\r\n" {
		t.Errorf("the index has lost documents: %s", found)
	}
	for _, n := range c.Nodes {
		n.AwaitReply("DBSIZE", ":0")
		n.AwaitReply("FT._LIST", "*0")
	}
}
