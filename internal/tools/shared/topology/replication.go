package topology

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"sigrun/internal/net/client"
)

// followLinks adds the primaries and replicas of all nodes, until it finds no more.
func (s *discovery) followLinks() {
	for {
		for _, n := range s.Nodes {
			s.linkToPrimary(n)
			s.linkToReplicas(n, s.proposedNode)
		}
		if len(s.askNew()) == 0 {
			return
		}
		s.mergeAliases()
	}
}

func (s *discovery) linkToPrimary(n *Node) {
	if !n.info.IsReplica() {
		return
	}
	primary := s.node(net.JoinHostPort(n.info["master_host"], n.info["master_port"]))
	primary.Role = cmp.Or(primary.Role, Primary)
	n.Primary = primary.Addr
	n.Problem = cmp.Or(linkProblem(n.info), n.Problem)
}

func linkProblem(info client.Info) string {
	switch {
	case info["master_sync_in_progress"] == "1":
		return "A full sync is in progress."
	case info["master_link_status"] == "down":
		return strings.TrimSpace("The link to its primary is down. " + info["master_link_down_reason"])
	}
	return ""
}

// linkToReplicas takes the lags from the primary, which knows both offsets at the same instant. find may return nil.
func (s *discovery) linkToReplicas(n *Node, find func(addr string) *Node) {
	for line := range n.info.Numbered("slave") {
		if line.Int("port") == 0 { // a backup tool, not a real replica
			continue
		}
		replica := find(net.JoinHostPort(line["ip"], line["port"]))
		if replica == nil {
			continue
		}
		replica.Role = cmp.Or(replica.Role, Replica)
		replica.Primary = n.Addr
		replica.LagBytes = max(n.info.Offset()-line.Int("offset"), 0)
		replica.LagSeconds = float64(line.Int("lag"))
		if line["state"] != "online" {
			replica.Problem = "A full sync is in progress."
		}
	}
}

// mergeAliases removes the nodes that have turned out to be an earlier one under another address.
func (s *discovery) mergeAliases() {
	byID := map[string]*Node{}
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n *Node) bool {
		first := byID[n.info["run_id"]]
		if first == nil || n.info["run_id"] == "" {
			byID[n.info["run_id"]] = n
			return false
		}
		s.aliases[n.Addr] = first.Addr
		return true
	})
}

// quorum describes a group as its leader sees it. It asks no other member, because each one's port leads to the leader.
func (s *discovery) quorum(start *Node) {
	info := start.info
	s.Kind, s.State, s.Problem = "quorum", info["quorum_state"], info["quorum_problem"]
	s.Nodes = s.members(start)
}

// member returns a new node for a member of a group. It keeps its own address even if the gateway knows that as an
// alias of the seed, which may be another member that forwards to it.
func (s *discovery) member(addr string) *Node {
	s.gateway.Allow(addr)
	return &Node{Addr: addr, Announced: addr}
}

// members describes a group as one of its members sees it.
func (s *discovery) members(witness *Node) (nodes []*Node) {
	info := witness.info
	for line := range info.Numbered("member") {
		n := s.member(line["addr"])
		nodes = append(nodes, n)
		if line["addr"] == info["quorum_self"] {
			n.Asked, n.Keys, n.Ops = true, witness.Keys, witness.Ops
			n.Memory, n.Clients = witness.Memory, witness.Clients
		}
		if line["version"] != "" {
			n.Version = "Sigrun " + line["version"]
		}
		n.Role, n.Problem = Replica, memberProblems[line["role"]]
		n.Reachable = n.Asked || line["role"] != "down"
		if n.Reachable && info.GroupOutage() != "" {
			n.Problem = "This member is up, but its group has no leader."
		}
		n.LagBytes = line.Int("lag_bytes")
		n.LagSeconds = float64(max(line.Int("last_seen_ms"), 0)) / 1000
		switch leader := info["quorum_leader"]; {
		case line["role"] == "leader":
			n.Role = Primary
		case leader != "":
			n.Primary = leader
		}
	}
	return nodes
}

var memberProblems = map[string]string{
	"joining": "This member is joining and cannot vote yet.",
	"loading": "This member is loading its data.",
	"down":    "The group cannot reach this member.",
}
