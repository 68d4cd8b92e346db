package topology

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/gateway"
)

// propose tells the gateway about a line in the table of the node at from, and returns the line's address.
func (s *discovery) propose(from string, line nodesconf.Node) string {
	addr := line.Address.IP + ":" + strconv.Itoa(line.Address.Port) // as in redirections, without brackets
	s.gateway.ProposeNamed(addr, line.Address.Hostname)
	isSeed := line.Flags.Any(wire.Myself) && from == s.gateway.Seed()
	if isSeed && !s.answersAt(line, addr) {
		s.gateway.Alias(addr)
	}
	return addr
}

func (s *discovery) tableOf(n *Node) (*nodesconf.File, error) {
	return deployment.ClusterNodes(s.ctx, n.Addr, func(_ context.Context, command ...string) (client.Reply, error) {
		return s.do(n, command...)
	})
}

// clusterNodes adds the nodes that start knows, without asking them. It returns them by ID.
func (s *discovery) clusterNodes(start *Node) (map[string]*Node, error) {
	table, err := s.tableOf(start)
	if err != nil {
		return nil, err
	}
	lines := deployment.Dialable(table)
	byID := map[string]*Node{}
	for _, l := range lines {
		byID[l.ID] = s.node(s.propose(start.Addr, l))
	}
	for _, l := range lines {
		n := byID[l.ID]
		n.Role, n.Slots = Primary, nil
		for first, last := range l.Slots.Ranges() {
			n.Slots = append(n.Slots, [2]int{first, last})
		}
		if primary := byID[l.Primary]; primary != nil {
			n.Role, n.Primary = Replica, primary.Addr
		}
		switch {
		case l.Flags.Any(wire.Failed):
			n.Problem = "The cluster has marked this node as failed."
		case l.Flags.Any(wire.Suspected):
			n.Problem = start.Addr + " cannot reach this node."
		}
	}
	if myself := byID[table.Myself().ID]; myself != nil && myself != start {
		s.Nodes = slices.DeleteFunc(s.Nodes, func(n *Node) bool { return n == start }) // start would be listed twice
	}
	return byID, nil
}

// answersAt reports whether a node answers at the address that it announces. The seed must not stand in for such a
// node. The seed may be a load balancer, or a follower that has relayed the question and that redirects other commands.
func (s *discovery) answersAt(line nodesconf.Node, addr string) bool {
	if line.Address.IP == "" { // a node learns its address from the others
		return false
	}
	table, err := s.tableOf(&Node{Addr: s.gateway.Allow(addr)})
	if err != nil {
		return false
	}
	// The node need not be "myself" in this table, because a member that has stopped leading relays the question.
	return slices.ContainsFunc(table.Nodes, func(n nodesconf.Node) bool { return n.ID == line.ID })
}

func (s *discovery) cluster(start *Node) error {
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
func (s *discovery) atomicMigrations(n *Node, name func(id string) string) (sentences []string) {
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

// maxKeyMigrations is the maximum number of migrating slots listed per node.
const maxKeyMigrations = 8

// keyMigrations describes the slots that move key by key. Only a node's own line has them.
func (s *discovery) keyMigrations(n *Node, name func(id string) string) (sentences []string) {
	table, err := s.tableOf(n)
	if err != nil {
		return nil
	}
	for _, open := range table.Myself().Open {
		if !open.Importing && len(sentences) < maxKeyMigrations {
			left, _ := s.do(n, "CLUSTER", "COUNTKEYSINSLOT", strconv.Itoa(open.Slot))
			sentences = append(sentences,
				fmt.Sprintf("Slot %d is moving to %s. Keys left: %s.", open.Slot, name(open.Peer), left.Text))
		}
	}
	return sentences
}

// Primaries returns the nodes that have all keys between them. In a cluster, those are the primaries with slots.
// Elsewhere it is the node itself. If a cluster does not name its nodes, Primaries returns that node and an error.
func Primaries(ctx context.Context, g *gateway.Gateway, node string) ([]string, error) {
	start := &Node{Addr: cmp.Or(node, g.Seed())}
	s := &discovery{Topology: Topology{Nodes: []*Node{start}}, ctx: ctx, gateway: g}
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
