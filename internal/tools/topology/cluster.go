package topology

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/gateway"
)

// clusterLine is a line of CLUSTER NODES.
type clusterLine struct {
	id, addr, primaryID string
	flags, slots        []string
}

func parseClusterNodes(text string) (lines []clusterLine) {
	const firstSlot = 8
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) < firstSlot {
			continue
		}
		addr, _, _ := strings.Cut(words[1], "@")
		l := clusterLine{words[0], addr, words[3], strings.Split(words[2], ","), words[firstSlot:]}
		if !l.has("handshake") && !l.has("noaddr") { // the address of a handshake is one that somebody has typed
			lines = append(lines, l)
		}
	}
	return lines
}

func (l *clusterLine) has(flag string) bool { return slices.Contains(l.flags, flag) }

// clusterNodes adds the nodes that start knows, without asking them. It returns them by ID.
func (s *survey) clusterNodes(start *Node) (map[string]*Node, error) {
	r, err := s.do(start, "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	lines := parseClusterNodes(r.Text)
	byID := map[string]*Node{}
	for _, l := range lines {
		if l.has("myself") && start.Addr == s.gateway.Seed() {
			s.gateway.Alias(l.addr)
		}
		byID[l.id] = s.node(l.addr)
	}
	for _, l := range lines {
		n := byID[l.id]
		n.Role, n.Slots = Primary, slotRanges(l.slots)
		if primary := byID[l.primaryID]; primary != nil {
			n.Role, n.Primary = Replica, primary.Addr
		}
		switch {
		case l.has("fail"):
			n.Problem = "The cluster has marked this node as failed."
		case l.has("fail?"):
			n.Problem = start.Addr + " cannot reach this node."
		}
	}
	return byID, nil
}

// slotRanges passes over the marks of migrations.
func slotRanges(words []string) (ranges [][2]int) {
	for _, word := range words {
		from, to, _ := strings.Cut(word, "-")
		first, badFirst := strconv.Atoi(from)
		last, badLast := strconv.Atoi(cmp.Or(to, from))
		if badFirst == nil && badLast == nil {
			ranges = append(ranges, [2]int{first, last})
		}
	}
	return ranges
}

func (s *survey) cluster(start *Node) error {
	byID, err := s.clusterNodes(start)
	if err != nil {
		return err
	}
	s.Kind = "cluster"
	if r, err := s.do(start, "CLUSTER", "INFO"); err == nil {
		s.State = client.ParseInfo(r.Text)["cluster_state"]
	}
	s.askNew()
	byAnnounced := map[string]*Node{}
	for _, n := range s.Nodes {
		byAnnounced[n.Announced] = n
	}
	for _, n := range s.Nodes {
		n.Problem = cmp.Or(n.Problem, linkProblem(n.info))
		s.linkToReplicas(n, func(addr string) *Node { return byAnnounced[addr] })
	}
	name := func(id string) string { return cmp.Or(byID[id], &Node{Addr: id}).Addr }
	inParallel(s.Nodes, func(n *Node) {
		if n.Asked && n.Role == Primary {
			n.Migrations = append(s.atomicMigrations(n, name), s.keyMigrations(n, name)...)
		}
	})
	return nil
}

// atomicMigrations describes the exports of CLUSTER MIGRATESLOTS. name gives the address for a node's ID.
func (s *survey) atomicMigrations(n *Node, name func(id string) string) (sentences []string) {
	jobs, _ := s.do(n, "CLUSTER", "GETSLOTMIGRATIONS") // older servers have none
	for _, job := range jobs.Elems {
		state := job.Field("state").Text
		hasEnded := slices.Contains([]string{"success", "failed", "cancelled"}, state)
		if job.Field("operation").Text == "EXPORT" && !hasEnded {
			sentences = append(sentences, fmt.Sprintf("Slots %s are moving to %s: %s, %d bytes of changes pending.",
				job.Field("slot_ranges").Text, name(job.Field("target_node").Text), state,
				job.Field("remaining_repl_size").Int()))
		}
	}
	return sentences
}

// maxKeyMigrations is how many open slots of a node the picture shows.
const maxKeyMigrations = 8

// keyMigrations describes the slots that move key by key. Only a node's own line has them.
func (s *survey) keyMigrations(n *Node, name func(id string) string) (sentences []string) {
	r, _ := s.do(n, "CLUSTER", "NODES")
	for _, l := range parseClusterNodes(r.Text) {
		for _, word := range l.slots {
			slot, target, migrates := strings.Cut(strings.Trim(word, "[]"), "->-")
			if migrates && len(sentences) < maxKeyMigrations {
				left, _ := s.do(n, "CLUSTER", "COUNTKEYSINSLOT", slot)
				sentences = append(sentences,
					fmt.Sprintf("Slot %s is moving to %s. Keys left: %s.", slot, name(target), left.Text))
			}
		}
	}
	return sentences
}

// Primaries returns the nodes that have all keys between them. In a cluster, those are the primaries with slots.
// Elsewhere it is the node itself. If a cluster does not name its nodes, Primaries returns that node and an error.
func Primaries(ctx context.Context, g *gateway.Gateway, node string) ([]string, error) {
	start := &Node{Addr: cmp.Or(node, g.Seed())}
	s := &survey{Topology: Topology{Nodes: []*Node{start}}, ctx: ctx, gateway: g}
	alone := []string{start.Addr}
	if hello, _ := s.do(start, "HELLO", "2"); hello.Field("mode").Text != "cluster" {
		return alone, nil
	}
	if _, err := s.clusterNodes(start); err != nil {
		return alone, fmt.Errorf("the other cluster nodes are not included: %w", err)
	}
	var primaries []string
	for _, n := range s.Nodes {
		if len(n.Slots) > 0 {
			primaries = append(primaries, n.Addr)
		}
	}
	if len(primaries) == 0 {
		return alone, nil
	}
	slices.Sort(primaries)
	return primaries, nil
}
