package sentinel

import (
	"cmp"
	"slices"

	"sigrun/internal/repl/wire"
)

// Hello messages do two jobs ("Sentinels and replicas auto discovery" and "Configuration propagation" in Valkey's
// description). Every two seconds, a Sentinel publishes one on each server of a group, and sends one to each peer.
//
// A hello names its sender, so Sentinels that monitor the same primary find each other. It also has the sender's view
// of the group: the primary, and the config epoch in which that was chosen. A receiver takes over any view with a
// higher config epoch. So all Sentinels that can talk to each other converge on the result of the last failover.
//
// Hellos are not signed. One that arrives directly has passed this Sentinel's ACL, and is trusted. One from a server's
// channel may come from any client of that server, so it counts only as far as the servers confirm it.

// maxChannelEpoch keeps the clients of a server from using up the epochs. No real fleet counts that far.
const maxChannelEpoch = 1 << 40

// sendHello publishes a hello over l, which is a link to the instance, if one is due.
func (i *instance) sendHello(l *link, onReply replyHandler) {
	c, g := i.core, i.group
	if !l.ready() || c.since(i.helloAt) < c.periods.Hello.Duration() {
		return
	}
	i.helloAt = c.now

	h := wire.Hello{
		From: wire.Addr{
			Host: cmp.Or(c.settings.AnnounceHost, l.localIP),
			Port: cmp.Or(int(c.settings.AnnouncePort), c.opt.Port),
		},
		ID:           c.id,
		CurrentEpoch: max(c.saves.savedEpoch, g.configEpoch),
		Name:         g.name,
	}
	h.Primary, h.ConfigEpoch = g.Primary()
	l.send(onReply, "PUBLISH", wire.HelloChannel, h.String())
}

// hello is another Sentinel's message about one of the groups.
type hello struct {
	wire.Hello
	group *Group
}

// parseHello ignores malformed messages, those about other groups, and this Sentinel's own.
func (c *core) parseHello(text string) (h hello, relevant bool) {
	parsed, ok := wire.ParseHello(text)
	h = hello{parsed, c.findGroup(parsed.Name)}
	return h, ok && h.group != nil && h.ID != c.id
}

// onChannelHello acts on a hello from a server's channel.
func (c *core) onChannelHello(text string) {
	h, relevant := c.parseHello(text)
	if !relevant || h.highestEpoch() > maxChannelEpoch {
		return
	}
	var sender *peer
	if !h.displacesPeer() {
		sender = h.registerSender()
	}
	if h.isNewer() && !h.confirmedByServers() {
		h.group.invalidateOldInfos() // fresh INFOs may confirm the next hello
		return
	}
	h.accept(sender)
}

func (h hello) highestEpoch() int64 { return max(h.CurrentEpoch, h.ConfigEpoch) }

func (h hello) isNewer() bool { return h.ConfigEpoch > h.group.configEpoch }

// registerSender adds or updates the peer, and returns it. It returns nil if its name has yet to be looked up.
func (h hello) registerSender() *peer {
	c := h.group.core
	if !c.lookedUp(h.From) {
		return nil
	}
	sender := h.group.discoverPeer(h.ID, h.From)
	sender.heardAt = c.now
	return sender
}

// displacesPeer reports whether the hello would move or remove a peer that answers at its address.
func (h hello) displacesPeer() bool {
	c := h.group.core
	conflicts := func(p *peer) bool {
		sameID := p.runID == h.ID
		sameAddr := c.same(p.addr, h.From)
		return p.reachable() && p.cmd.worked && sameID != sameAddr
	}
	return slices.ContainsFunc(c.groups, func(g *Group) bool { return slices.ContainsFunc(g.peers, conflicts) })
}

// confirmedByServers reports whether the servers agree with the hello about the primary. If this Sentinel can reach the
// server that the hello names, its role decides. Otherwise another server has to be its connected replica.
func (h hello) confirmedByServers() bool {
	g := h.group
	if !g.core.lookedUp(h.Primary) {
		return false
	}
	if named := g.serverAt(h.Primary); named != nil && named.reachable() {
		return named.reports(wire.Primary)
	}
	return slices.ContainsFunc(g.servers(), func(s *server) bool {
		return s.reports(wire.Replica) && s.streamsFrom(h.Primary)
	})
}

// streamsFrom reports whether the server's last INFO shows a working link to a primary at that address.
func (s *server) streamsFrom(a wire.Addr) bool {
	return s.info.Role == wire.Replica && s.info.LinkUp && s.core.same(s.info.Follows, a)
}

// invalidateOldInfos requests a new INFO from each server whose last one is older than a ping period. Without that
// limit, a flood of hellos would keep every INFO stale.
func (g *Group) invalidateOldInfos() {
	for _, s := range g.servers() {
		if s.info.fresh() && g.core.since(s.info.receivedAt) > g.core.periods.Ping.Duration() {
			s.info.invalidate()
			g.wake()
		}
	}
}

// accept takes over the epochs and the primary, if they are newer. sender may be nil.
func (h hello) accept(sender *peer) {
	h.group.adoptEpoch(h.highestEpoch())
	if (h.isNewer() || h.winsTie()) && h.group.core.lookedUp(h.Primary) {
		h.adoptPrimary(sender)
	}
}

// winsTie reports whether a hello with the same config epoch names another primary, and this Sentinel's own primary
// follows that one. Such ties happen when Sentinels are set up anew with different addresses.
func (h hello) winsTie() bool {
	g := h.group
	tie := h.ConfigEpoch == g.configEpoch && !g.primary.isAt(h.Primary)
	return tie && g.failover == nil && g.primary.streamsFrom(h.Primary)
}

// adoptPrimary takes over the primary that the hello names. That ends any failover which it has made pointless.
func (h hello) adoptPrimary(sender *peer) {
	g := h.group
	g.configEpoch = h.ConfigEpoch
	g.changed()

	old := g.primary.addr
	moved := !g.core.same(old, h.Primary)
	if f := g.failover; f != nil && (moved || f.epoch <= h.ConfigEpoch) {
		f.resumePrimary()
		g.failover = nil
	}
	if !moved {
		return
	}

	if sender != nil {
		sender.warn("+config-update-from")
	}
	next := g.serverAt(h.Primary)
	if next == nil {
		next = g.addReplica(h.Primary)
	}
	g.switchTo(next, h.Primary)
	g.runReconfigScript("observer", old, h.Primary)
}
