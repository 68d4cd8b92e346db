package benchmark

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/tools/loadgen"
)

// refreshInterval is the minimum time between two CLUSTER SLOTS queries.
const refreshInterval = 100 * time.Millisecond

// nodeKinds names the nodes that each value of --rfr selects.
var nodeKinds = map[string]string{"no": "primary", "yes": "replica", "all": "cluster"}

// cluster keeps the load on the right nodes. A connection stays with its node, and its keys get
// hash tags of that node's slots.
type cluster struct {
	nodes []*node
	tags  *tagTable

	mu          sync.Mutex
	nextRefresh clock.Mono
	unserved    int64 // requests that were redirected, or met a cluster that was down
}

// tagTable holds, for each slot, a hash tag that maps to it. The tag replaces tagPlaceholder.
type tagTable [hashslot.Slots][len(tagPlaceholder)]byte

// newTagTable tries all tags of three characters. The alphabet is large enough to reach every slot.
func newTagTable() *tagTable {
	const alphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz+-./:=@_"
	const n = len(alphabet)
	tags := new(tagTable)
	for i := range n * n * n {
		tag := [...]byte{'{', alphabet[i/n/n], alphabet[i/n%n], alphabet[i%n], '}'}
		if slot := hashslot.Slot(tag[:]); tags[slot][0] == 0 {
			tags[slot] = tag
		}
	}
	return tags
}

// tagsOf returns a source of random hash tags that n serves.
func (c *cluster) tagsOf(n *node, random *rng.Source) func() []byte {
	return func() []byte { return c.tags[pick(*n.slots.Load(), random)][:] }
}

// discover makes t the cluster that entry belongs to, and lists its nodes.
func (p *program) discover(t *target, entry *node) error {
	nodes, err := entry.clusterNodes()
	if err != nil {
		return fmt.Errorf("CLUSTER SLOTS ERROR: %w\nFailed to fetch cluster configuration from %s", err, entry.endpoint)
	}
	from := p.opts.server.readFrom
	if from != "all" {
		wantReplicas := from == "yes"
		nodes = slices.DeleteFunc(nodes, func(n *node) bool { return n.replica != wantReplicas })
	}
	if len(nodes) == 0 {
		return errors.New("Invalid cluster: 0 node(s).")
	}
	if p.opts.load.clients < len(nodes) {
		p.warn(fmt.Sprintf("Only %d of %d nodes get load. Raise -c.", p.opts.load.clients, len(nodes)))
	}
	if covered := countSlots(nodes); covered < hashslot.Slots {
		p.warn(fmt.Sprintf("Only %d of %d slots get load.", covered, hashslot.Slots))
	}

	t.nodes = nodes
	t.cluster = &cluster{nodes: nodes, tags: newTagTable()}
	if !p.opts.json {
		p.printNodes(nodes)
	}
	return nil
}

// countSlots counts the slots that at least one of the nodes serves.
func countSlots(nodes []*node) int {
	var served hashslot.SlotSet
	for _, n := range nodes {
		for _, slot := range *n.slots.Load() {
			served.Add(int(slot))
		}
	}
	return served.Len()
}

func (p *program) printNodes(nodes []*node) {
	fmt.Fprintf(p.stdout, "Cluster has %d %s nodes:\n\n", len(nodes), nodeKinds[p.opts.server.readFrom])
	for i, n := range nodes {
		role := "Primary"
		if n.replica {
			role = "Replica"
		}
		fmt.Fprintf(p.stdout, "Node %d(%s): %s %s\n", i, role, n.id, n.endpoint)
	}
	fmt.Fprintln(p.stdout)
}

// clusterNodes asks n for all nodes that serve slots.
func (n *node) clusterNodes() (nodes []*node, err error) {
	reply, err := n.do("CLUSTER", "SLOTS")
	byID := map[string]*node{}
	for _, span := range reply.Elems { // the first and the last slot, the primary, and its replicas
		first, last := span.At(0).Int(), span.At(1).Int()
		if first < 0 || first > last || last >= hashslot.Slots || len(span.Elems) < 3 {
			return nil, errors.New("invalid range of slots")
		}
		for i, server := range span.Elems[2:] {
			host, port, id := server.At(0).Text, server.At(1).Text, server.At(2).Text
			if byID[id] == nil {
				byID[id] = n.newPeer(id, host+":"+port, i > 0)
				byID[id].endpoint.Announced = server.At(3).Field("hostname").Text
				nodes = append(nodes, byID[id])
			}
			slots := byID[id].slots.Load()
			for slot := first; slot <= last; slot++ {
				*slots = append(*slots, uint16(slot))
			}
		}
	}
	return nodes, err
}

// newPeer returns another node of n's cluster, with n's login and no slots yet.
func (n *node) newPeer(id, addr string, replica bool) *node {
	other := &node{endpoint: n.endpoint.At(addr), greeting: slices.Clip(n.greeting), id: id, replica: replica}
	if replica {
		other.greeting = append(other.greeting, []string{"READONLY"})
	}
	other.slots.Store(new([]uint16))
	return other
}

// checkErrorReply lets the load go on while slots move: it only counts redirections, and updates the slots after MOVED.
func (c *cluster) checkErrorReply(from *node, reply string) error {
	code, _, _ := strings.Cut(reply, " ")
	if !slices.Contains([]string{"MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN"}, code) {
		return loadgen.ReplyError{Text: fmt.Sprintf("%s (node %s)", reply, from.endpoint)}
	}
	c.mu.Lock()
	defer c.mu.Unlock()

	c.unserved++
	if code != "MOVED" || clock.Real.Mono() < c.nextRefresh {
		return nil
	}
	current, err := from.clusterNodes()
	if err != nil {
		return fmt.Errorf("Failed to update cluster slots configuration: %w", err)
	}

	for _, n := range c.nodes {
		if i := slices.IndexFunc(current, func(now *node) bool { return now.id == n.id }); i >= 0 {
			n.slots.Store(current[i].slots.Load())
		}
	}
	c.nextRefresh = clock.Real.Mono().Add(refreshInterval)
	return nil
}

// takeUnserved returns and resets the count of redirected or refused requests. c may be nil. No load may be running.
func (c *cluster) takeUnserved() (n int64) {
	if c != nil {
		n, c.unserved = c.unserved, 0
	}
	return n
}
