//go:build unix

package cluster

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// One node is slow to say that the index is idle. Meanwhile another, which has said so, takes a write.
func TestWriteDuringAnExpiryKeepsTheIndex(t *testing.T) {
	t.Parallel()
	c := create(t, 3, searchNode, searchNode, searchNode)
	keys := map[*node]string{}
	for i, n := range c.nodes {
		keys[n] = shardKeys[i]
	}
	byID := slices.SortedFunc(slices.Values(c.nodes), func(a, b *node) int { return strings.Compare(a.id, b.id) })
	dropping, written, slow := byID[0], byID[1], byID[2]
	testkit.Retry(t, 5, func() error { // a machine that stalls for seconds leaves the index idle
		for _, n := range c.nodes {
			n.do("FLUSHALL")
		}
		before := written.idleCalls()
		dropping.do("FT.CREATE i TEMPORARY 2 SCHEMA n NUMERIC")
		for _, n := range []*node{slow, written, dropping} {
			n.do("HSET %s n 1", keys[n])
		}
		slow.Pause()
		askedAgain := func() bool { return written.idleCalls() > before || len(written.do("FT._LIST").Elems) == 0 }
		testkit.Eventually(t, "the first question", askedAgain)
		written.do("HSET %s n 2", keys[written])
		before = written.idleCalls() + 1 // the slow node asks too, once it runs
		slow.Resume()
		testkit.Eventually(t, "the next step of the expiry", askedAgain)
		if found := dropping.client.Do("FT.SEARCH", "i", "*", "LIMIT", "0", "0"); string(found.Raw) != "*1\r\n:3\r\n" {
			return errors.New("the index has lost documents: " + found.String())
		}
		return nil
	})
	for _, n := range c.nodes {
		n.await("DBSIZE", ":0")
		n.await("FT._LIST", "*0")
	}
}
