package quorumcmd

import (
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/clustercmd"
	"sigrun/internal/cluster/route"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/sharding"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/repl"
)

// InstallCluster replaces the handlers of CLUSTER in all, for a member with cluster-enabled.
func InstallCluster(s Server, all map[string]command.Handler) {
	h := handlers{s}
	clustercmd.Groups{
		Members: h.clusterNodes, Info: h.clusterInfo, Migrate: h.migrateSlots, Refuse: refuseInGroup,
		Slots: func() clustercmd.GroupSlots { return s.Sharding() },
	}.Install(all)
	all["cluster|saveconfig"] = command.StatusOrError("OK", nil) // the group's log has the topology
	all["cluster|failover"] = h.clusterFailover
	for _, name := range []string{"cluster|failover", "publish", "spublish"} {
		run := all[name]
		all[name] = func(c *command.Ctx) error { return s.Group().OnLeader(c, run) }
	}
}

// clusterFailover is CLUSTER FAILOVER on the leader. It hands over to the follower that has passed the command on.
// FORCE and TAKEOVER would bypass the majority.
func (h handlers) clusterFailover(c *command.Ctx) error {
	s := exec.SessionOf(c)
	if len(c.Argv) > 2 || !s.Is(session.Relayed) {
		return refuseInGroup(c)
	}
	for _, m := range h.membership().replicas {
		if uint64(m.ID) == s.Conn.Socket().Origin().Via {
			return h.Group().Failover(c, new(member.ReplicaAddr(m)))
		}
	}
	return refuseInGroup(c)
}

func refuseInGroup(c *command.Ctx) error {
	name := strings.ToUpper(strings.ReplaceAll(c.Spec.Name, "|", " "))
	return command.ReplyError("ERR " + name + " is not allowed in a quorum group. To change its members, use " +
		"QUORUM ADD, QUORUM REMOVE or FAILOVER. To change the shards, use QUORUM SHARD.")
}

// clusterNodes returns the members of all shards, with the addresses that the client of c should use.
func (h handlers) clusterNodes(c *command.Ctx) []cluster.Member {
	return h.nodesFor(route.ClientOf(exec.SessionOf(c), c.Config))
}

func (h handlers) nodesFor(client topology.Client) []cluster.Member {
	record := h.Sharding().Directory()
	all := h.membership().clusterNodes(client, record.Served(), record.Arrivals)
	for _, shard := range record.Others() {
		peer := record.Peer(shard)
		nodes := membershipOfPeer(&peer).clusterNodes(client, record.SlotsOf(shard), peer.Arrivals)
		if peer.Down {
			nodes[0].Flags |= wire.Failed
			nodes[0].Connected = false
		}
		all = append(all, nodes...)
	}
	return all
}

// membershipOfPeer describes another shard.
func membershipOfPeer(p *shards.Peer) membership {
	status := quorum.Status{Group: p.Group, Term: p.Term, Leader: p.Leader}
	for _, m := range p.Members {
		s := quorum.MemberStatus{Role: quorum.RoleFollower}
		s.Addr, s.LocalPort, s.Ports = m.Addr, m.LocalPort, m.Ports
		if m.Down {
			s.Role = quorum.RoleDown
		}
		status.Members = append(status.Members, s)
	}
	return newMembership(member.Status{Status: status})
}

// clusterNodes describes the members of a group that serves slots. The list begins with this server if it is a member,
// or else with the leader. The epoch grows with each election and each import of slots, which tells a client to scan
// the shard again.
func (r membership) clusterNodes(client topology.Client, slots *hashslot.SlotSet, arrivals uint64) []cluster.Member {
	primary := r.clusterNode(r.primary, clusterAddress(publicAddr(r.primary, client), client))
	primary.Flags |= wire.Primary
	primary.Offset, primary.Slots = int64(r.CommitOffset), slots
	all := []cluster.Member{primary}
	for _, m := range r.replicas {
		n := r.clusterNode(m, clusterAddress(replicaAddr(m, client), client))
		n.Flags |= wire.Replica
		n.Primary = primary.ID
		switch {
		case m.Role == quorum.RoleDown:
			n.Flags |= wire.Failed
			n.Connected = false
		case m.TakesClients():
			n.Offset = max(int64(m.Offset), 1) // clients take offset 0 to mean that the replica is loading
		}
		all = append(all, n)
	}
	for i := range all {
		all[i].Epoch = r.Term + arrivals
	}

	if i := slices.IndexFunc(all, func(n cluster.Member) bool { return n.Flags.Any(wire.Myself) }); i > 0 {
		all[0], all[i] = all[i], all[0]
	}
	return all
}

// clusterNode describes m as a cluster node, filling in only the fields that do not depend on its role.
func (r membership) clusterNode(m quorum.MemberStatus, at topology.Address) (n cluster.Member) {
	n.ID, n.ShardID = sharding.NodeID(m.Addr), sharding.Digest("group "+recovery.Origin(r.Group))
	n.Address = at
	n.Address.BusPort = m.Addr.LinkPort
	n.Connected, n.Slots = true, new(hashslot.SlotSet)
	if m.Addr == r.Self.Addr {
		n.Flags = wire.Myself
	}
	return n
}

// publicAddr returns the port or the tls-port of a member, whichever the client uses.
func publicAddr(m quorum.MemberStatus, client topology.Client) repl.Addr {
	return repl.Addr{Host: m.Addr.Host, Port: m.Ports.For(client.TLS, m.Addr.Port)}
}

// replicaAddr returns where client should read from the follower m. It prefers the local port, unless that is plain TCP
// and the client uses TLS. The local port is plain whenever the member has a plain port.
func replicaAddr(m quorum.MemberStatus, client topology.Client) repl.Addr {
	if m.LocalPort == 0 || client.TLS && m.Ports.Plain != 0 {
		return publicAddr(m, client)
	}
	return member.ReplicaAddr(m)
}

// clusterAddress converts at to a topology.Address. The port is taken to be a TLS port if the client uses TLS.
func clusterAddress(at repl.Addr, client topology.Client) topology.Address {
	a := sharding.Address(at.Host, at.Port)
	if client.TLS {
		a.Port, a.TLSPort = 0, at.Port
	}
	return a
}

// CLUSTER MIGRATESLOTS

// migrateSlots asks the coordinator to assign slots to the shards that contain the named nodes.
func (h handlers) migrateSlots(c *command.Ctx, wanted []clustercmd.SlotsToNode) error {
	owners := map[string]shards.ID{}
	for _, shard := range h.Sharding().Info().Shards {
		for _, m := range shard.Peer.Members {
			owners[sharding.NodeID(m.Addr)] = shard.ID
		}
	}
	var assignments []shards.Assignment
	for _, w := range wanted {
		if owners[w.Node] == 0 {
			return command.ReplyError("ERR Unknown node name: " + w.Node)
		}
		assignments = append(assignments, shards.Assignment{Slots: *w.Slots, To: owners[w.Node]})
	}
	return h.Sharding().Plan(c, func(m *shards.Machine) error { return m.Assign(assignments) })
}

// CLUSTER INFO

func (h handlers) clusterInfo(c *command.Ctx) error {
	c.W.Verbatim("txt", ClusterInfo(h.Server))
	return nil
}

// ClusterInfo returns the lines of CLUSTER INFO for a member with cluster-enabled. INFO and the metrics show them too.
//
// The state is ok as long as any shard serves. Some clients would otherwise give up on all slots because one shard is
// down.
func ClusterInfo(s Server) []byte {
	h := handlers{s}
	r, nodes := h.membership(), h.nodesFor(topology.Client{})
	var assigned, failed, down, size int
	var newestEpoch uint64
	for _, n := range nodes {
		newestEpoch = max(newestEpoch, n.Epoch)
		slots, isDown := n.Slots.Len(), n.Flags.Any(wire.Failed)
		assigned += slots
		size += min(slots, 1)
		if isDown {
			down++
		}
		if isDown || !r.Served && n.ShardID == nodes[0].ShardID {
			failed += slots
		}
	}
	state := "ok"
	if failed == assigned || h.Sharding().Ready() != nil {
		state = "fail"
	}

	var text []byte
	line := func(name string, value any) { text = fmt.Appendf(text, "cluster_%s:%v\r\n", name, value) }
	line("state", state)
	line("slots_assigned", assigned)
	line("slots_ok", assigned-failed)
	line("slots_pfail", 0)
	line("slots_fail", failed)
	line("nodes_pfail", 0)
	line("nodes_fail", down)
	line("known_nodes", len(nodes))
	line("size", size)
	line("current_epoch", newestEpoch)
	line("my_epoch", nodes[0].Epoch)
	line("stats_messages_sent", 0)
	line("stats_messages_received", 0)
	return text
}
