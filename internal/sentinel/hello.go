package sentinel

import (
	"cmp"
	"slices"

	"sigrun/internal/repl/wire"
)

// maxOverheardEpoch keeps the clients of a server from using up the epochs. No fleet counts that far.
const maxOverheardEpoch = 1 << 40

// sendHello publishes a hello on the instance if one is due.
func (i *instance) sendHello() {
	c, g := i.c, i.g
	if !i.cmd.ready() || c.since(i.helloAt) < c.periods.Hello.Duration() {
		return
	}
	i.helloAt = c.now
	h := wire.Hello{ID: c.id, Name: g.name, CurrentEpoch: max(c.store.savedEpoch, g.configEpoch),
		From: wire.Addr{Host: cmp.Or(c.settings.AnnounceHost, i.cmd.localIP), Port: cmp.Or(int(c.settings.AnnouncePort), c.opt.Port)}}
	h.Primary, h.ConfigEpoch = g.Primary()
	i.cmd.send(nil, "PUBLISH", wire.HelloChannel, h.String())
}

// hello is another Sentinel's message about one of the groups.
type hello struct {
	wire.Hello
	g *Group
}

func (c *core) parseHello(text string) (h hello, relevant bool) {
	parsed, ok := wire.ParseHello(text)
	h = hello{parsed, c.group(parsed.Name)}
	return h, ok && h.g != nil && h.ID != c.id
}

// sender adds or updates the peer, and returns it. It is nil if its name has yet to be looked up.
func (h hello) sender() *peer {
	if !h.g.c.knows(h.From) {
		return nil
	}
	from := h.g.meet(h.ID, h.From)
	from.heardAt = h.g.c.now
	return from
}

// believe takes over the epochs and the primary, if they are newer. from may be nil.
func (h hello) believe(from *peer) {
	g := h.g
	g.adoptEpoch(max(h.CurrentEpoch, h.ConfigEpoch))
	if (h.ConfigEpoch > g.configEpoch || h.winsTie()) && g.c.knows(h.Primary) {
		h.adopt(from)
	}
}

// overhear acts on a hello from a server's channel, where clients may be able to publish too.
// It lets Sentinels find each other, and they then send their hellos directly. Beyond that it
// counts only as far as the servers bear it out.
func (c *core) overhear(text string) {
	h, relevant := c.parseHello(text)
	if !relevant || max(h.CurrentEpoch, h.ConfigEpoch) > maxOverheardEpoch {
		return
	}
	var from *peer
	if !h.displacesPeer() {
		from = h.sender()
	}
	if h.ConfigEpoch > h.g.configEpoch && !h.borneOut() {
		h.g.refreshOldReports()
		return
	}
	h.believe(from)
}

// displacesPeer reports whether the hello would move or remove a peer that answers at its address.
func (h hello) displacesPeer() bool {
	c := h.g.c
	conflicts := func(p *peer) bool {
		return p.usable() && p.cmd.proven && (p.runID == h.ID) != c.same(p.addr, h.From)
	}
	return slices.ContainsFunc(c.groups, func(g *Group) bool { return slices.ContainsFunc(g.peers, conflicts) })
}

// borneOut reports whether the servers agree with the hello about the primary. That server
// decides, if this Sentinel can reach it. Otherwise another one has to be its replica.
func (h hello) borneOut() bool {
	c, g := h.g.c, h.g
	if !c.knows(h.Primary) {
		return false
	}
	if named := g.serverAt(h.Primary); named != nil && named.reachable() {
		return named.says(wire.Primary)
	}
	return slices.ContainsFunc(g.servers(), func(s *server) bool {
		return s.says(wire.Replica) && s.info.LinkUp && c.same(s.info.Follows, h.Primary)
	})
}

// refreshOldReports spares recent ones, or a flood of hellos would keep all reports outdated.
func (g *Group) refreshOldReports() {
	for _, s := range g.servers() {
		if s.info.fresh() && g.c.since(s.info.at) > g.c.periods.Ping.Duration() {
			s.info.refresh()
			g.touch()
		}
	}
}

// winsTie reports whether a hello with the same config epoch names another primary, and the
// servers bear it out. That happens when Sentinels are set up anew with different addresses.
func (h hello) winsTie() bool {
	g := h.g
	return h.ConfigEpoch == g.configEpoch && g.failover == nil && g.primary.info.Role == wire.Replica &&
		g.primary.info.LinkUp && g.c.same(g.primary.info.Follows, h.Primary) && !g.primary.isAt(h.Primary)
}

// adopt takes over the primary that the hello names.
func (h hello) adopt(from *peer) {
	g := h.g
	g.configEpoch = h.ConfigEpoch
	g.changed()
	old := g.primary.addr
	unchanged := g.c.same(old, h.Primary)
	if f := g.failover; f != nil && (f.epoch <= h.ConfigEpoch || !unchanged) {
		f.resume()
		g.failover = nil
	}
	if unchanged {
		return
	}
	if from != nil {
		from.warn("+config-update-from")
	}
	next := g.serverAt(h.Primary)
	if next == nil {
		next = g.addReplica(h.Primary)
	}
	g.switchTo(next, h.Primary)
	g.reconfigureClients("observer", old, h.Primary)
}
