package quorumcmd

import (
	"fmt"
	"net/netip"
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
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
	"sigrun/internal/repl"
)

// InstallCluster replaces the handlers of CLUSTER in all, for a member with cluster-enabled.
func InstallCluster(s Server, all map[string]command.Handler) {
	h := handlers{s}
	clustercmd.OneShard{Members: h.clusterNodes, Info: h.clusterInfo, Refuse: refuseInGroup}.Install(all)
}

// RouteAsCluster makes e keep each request within one slot, as a cluster does. That is all the routing that a leader
// needs, and package role sends the clients of a follower there. No client is served yet.
func RouteAsCluster(e *exec.Engine) {
	router, w := route.New(e), e.NewBackground()
	e.Hooks.OneSlot = func() bool { return !router.CrossSlot() }
	w.Do(func() {
		w.Tx.LockAll()
		defer w.Tx.Unlock()
		router.Set(w, route.State{View: clustercmd.OneShardView()})
	})
}

func refuseInGroup(c *command.Ctx) error {
	name := strings.ToUpper(strings.ReplaceAll(c.Spec.Name, "|", " "))
	return command.ReplyError("ERR " + name + " is not allowed in a quorum group, which is one shard with all slots. " +
		"To change it, use QUORUM ADD, QUORUM REMOVE or FAILOVER.")
}

// clusterNodes is clustercmd.OneShard.Members.
func (h handlers) clusterNodes(c *command.Ctx) []cluster.Member {
	return h.roster().clusterNodes(route.ClientOf(exec.SessionOf(c), exec.EngineOf(c).Config))
}

// clusterNodes returns all members, beginning with this one.
func (r roster) clusterNodes(client topology.Client) []cluster.Member {
	primary := r.clusterNode(r.primary, clusterAddress(r.primaryAddr(), client))
	primary.Flags |= wire.Primary
	primary.Offset = int64(r.CommitOffset)
	primary.Slots.AddRange(0, hashslot.Slots-1)
	all := []cluster.Member{primary}
	for _, m := range r.replicas {
		n := r.clusterNode(m, clusterAddress(member.ReplicaAddr(m), client))
		n.Flags |= wire.Replica
		n.Primary = primary.ID
		switch m.Role {
		case quorum.RoleDown:
			n.Flags |= wire.Failed
			n.Connected = false
		case quorum.RoleFollower:
			n.Offset = max(int64(m.Offset), 1) // 0 would say that it is loading
		}
		all = append(all, n)
	}

	if i := slices.IndexFunc(all, func(n cluster.Member) bool { return n.Flags.Any(wire.Myself) }); i > 0 {
		all[0], all[i] = all[i], all[0]
	}
	return all
}

// clusterNode returns what does not depend on a member's role.
func (r roster) clusterNode(m quorum.MemberStatus, at topology.Address) (n cluster.Member) {
	n.ID, n.ShardID = nodeID(m.Addr), digest("group "+r.Group)
	n.Address = at
	n.Address.BusPort = m.Addr.LinkPort
	n.Epoch, n.Connected, n.Slots = r.Term, true, new(hashslot.SlotSet)
	if m.Addr == r.Self.Addr {
		n.Flags = wire.Myself
	}
	return n
}

// clusterAddress assumes that the port is of the kind that the client uses, for a member has only one.
func clusterAddress(at repl.Addr, client topology.Client) topology.Address {
	a := topology.Address{IP: at.Host}
	if _, err := netip.ParseAddr(at.Host); err != nil {
		a.Hostname = at.Host
	}
	if client.TLS {
		a.TLSPort = at.Port
	} else {
		a.Port = at.Port
	}
	return a
}

// CLUSTER INFO

func (h handlers) clusterInfo(c *command.Ctx) error {
	r := h.roster()
	state, served := "fail", 0
	if r.Served {
		state, served = "ok", hashslot.Slots
	}
	down := 0
	for _, m := range r.replicas {
		if m.Role == quorum.RoleDown {
			down++
		}
	}

	var text []byte
	line := func(name string, value any) { text = fmt.Appendf(text, "cluster_%s:%v\r\n", name, value) }
	line("state", state)
	line("slots_assigned", hashslot.Slots)
	line("slots_ok", served)
	line("slots_pfail", 0)
	line("slots_fail", hashslot.Slots-served)
	line("nodes_pfail", 0)
	line("nodes_fail", down)
	line("known_nodes", 1+len(r.replicas))
	line("size", 1)
	line("current_epoch", r.Term)
	line("my_epoch", r.Term)
	line("stats_messages_sent", 0)
	line("stats_messages_received", 0)
	c.W.Verbatim("txt", text)
	return nil
}
