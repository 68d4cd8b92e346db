package cluster

import (
	"maps"
	"slices"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
)

// ownership decides who serves which slot, and whom this node follows. Of two claims on a slot,
// the one with the higher epoch wins.
type ownership struct {
	c      *core
	net    *network
	health *detector
	lease  *lease
	moves  *transfers

	rival      *node // a primary with the same epoch as this one
	rivalSince instant
}

// follow makes this node, which has no slots, a replica.
func (o *ownership) follow(primary *node) {
	c, me := o.c, o.c.myself
	if primary.shard != me.shard {
		c.data.foreign, c.data.currentAt = true, 0
		clear(c.migrating)
		clear(c.importing)
	}
	handedOver := c.paused && c.data.WritesHeld
	if me.is(wire.Primary) && primary.shard == me.shard && !handedOver {
		c.term++ // the successor may lack the last writes
	}
	c.data.foreign = c.data.foreign || c.data.lost
	c.data.diverged = c.data.diverged || c.data.foreign || me.is(wire.Primary)
	c.paused, c.data.lost, c.data.LinkUp, c.data.Refusing = false, false, false, false
	// An old FAIL would make this node stand before it has synchronized. A true one comes back soon.
	primary.flags &^= wire.Failed
	c.setRole(me, wire.Replica, primary)
	c.promise()
	c.announce(atOnce)
}

// lead makes this node a primary.
func (o *ownership) lead() {
	c := o.c
	c.setRole(c.myself, wire.Primary, nil)
	c.setShard(c.myself, c.myself.shard) // it may have replicas from an earlier time
	c.data.foreign, c.data.diverged = false, false
	c.promise()
	c.announce(atOnce)
}

// succeed makes this replica the primary of its shard.
func (o *ownership) succeed(epoch uint64) {
	c, old := o.c, o.c.myself.primary
	c.noticef("Setting myself to primary in shard %s after failover; my old primary is %s", old.shard, old)
	o.lead()
	c.raiseEpoch(c.myself, epoch)
	c.move(old.slots, old, c.myself)
}

// take makes this primary the owner of slots that it has imported.
func (o *ownership) take(slots slotSet) {
	c := o.c
	maps.DeleteFunc(c.importing, func(slot int, _ *node) bool { return slots.Has(slot) })
	c.assign(slots, c.myself)
	c.bumpEpoch()
}

// onPrimary handles the heartbeat of a primary.
func (o *ownership) onPrimary(l *Link, sender *node, p *wire.Packet) {
	c := o.c
	if p.ConfigEpoch < sender.epoch && sender.votes() {
		return // a newer packet has overtaken it on the other link
	}
	o.moves.onClaim(sender, p.ConfigEpoch, p.Slots)
	if p.ConfigEpoch > sender.epoch || !sender.is(wire.Primary) || c.disowned != noSlots || *sender.slots != *p.Slots {
		o.claim(sender, p.ConfigEpoch, p.Slots)
		o.finishImports(sender, sender.slots.Without(p.Slots))
		o.correct(l, sender, p)
	}
	if me := c.myself; me.is(wire.Primary) && sender.epoch == me.epoch && me.id < sender.id && o.rival == nil {
		o.rival, o.rivalSince = sender, c.now
		for _, n := range o.witnesses() {
			o.net.ping(n)
		}
	}
}

// onReplica handles the heartbeat of a replica.
func (o *ownership) onReplica(l *Link, sender *node, p *wire.Packet) {
	primary := o.c.member(p.Primary)
	if !sender.is(wire.Replica) || sender.primary != primary {
		sameShard := primary != nil && primary.shard == sender.shard
		if sameShard && p.ConfigEpoch < sender.epoch && (sender.votes() || primary.primary == sender) {
			return // it has been elected since it sent this
		}
		o.demote(sender, primary, p)
	}
	if primary != nil {
		o.correct(l, primary, p)
	}
}

// demote records that n follows primary, which is nil if it is unknown.
func (o *ownership) demote(n, primary *node, p *wire.Packet) {
	c := o.c
	if primary == c.myself {
		o.finishImports(n, n.slots)
	} else if primary != nil && n.is(wire.Primary) && p.ConfigEpoch >= primary.epoch && (n.votes() || primary.primary == n) {
		// The successor's own claim is still under way. Clients should see no gap until then.
		c.setDisowned(c.disowned.Union(n.slots))
		o.claim(primary, p.ConfigEpoch, primary.slots.Union(n.slots.Intersect(p.Slots)))
	}
	c.move(n.slots, n, nil)
	c.setRole(n, wire.Replica, primary)
	if primary != nil {
		c.noticef("Node %s is now a replica of node %s in shard %s", n, primary, primary.shard)
	}
	o.flatten()
}

// flatten moves this replica up if its primary has become a replica too.
func (o *ownership) flatten() {
	c, me := o.c, o.c.myself
	if me.primary == nil || me.primary.primary == nil {
		return
	}
	switch top := me.primary.primary; {
	case top.is(wire.Primary):
		c.noticef("I'm a sub-replica! Reconfiguring myself as a replica of %s from %s", top.id, me.primary.id)
		o.follow(top)
	case top == me && me.id < me.primary.id:
		c.warnf("Node %s and I replicate each other. I am now an empty primary.", me.primary)
		o.lead()
	}
}

func (o *ownership) onUpdate(claim wire.Claim) {
	if n := o.c.member(claim.ID); n != nil && n != o.c.myself && claim.Epoch > n.epoch {
		o.moves.onClaim(n, claim.Epoch, claim.Slots)
		o.claim(n, claim.Epoch, claim.Slots)
	}
}

// correct sends an UPDATE for each newer owner of the slots that p attributes to claimant. It
// reports whether there was one.
func (o *ownership) correct(l *Link, claimant *node, p *wire.Packet) (outdated bool) {
	if *claimant.slots == *p.Slots && claimant.epoch <= p.ConfigEpoch {
		return false
	}
	for _, s := range o.c.shares(p.Slots.Without(o.c.disowned)) {
		if s.owner != nil && s.owner.epoch > p.ConfigEpoch {
			o.net.update(l, s.owner)
			outdated = true
		}
	}
	return outdated
}

// claim handles the news that n, another node, is a primary and serves exactly these slots.
func (o *ownership) claim(n *node, epoch uint64, slots slotSet) {
	c, leader, predecessor := o.c, o.c.myself.leader(), n.primary
	if !n.is(wire.Primary) {
		c.noticef("Reconfiguring node %s as primary for shard %s", n, n.shard)
		c.setRole(n, wire.Primary, nil)
	}
	c.raiseEpoch(n, epoch)
	hadSlots := leader.votes()
	for _, s := range c.shares(slots) {
		switch {
		case s.owner == n:
		case s.owner == nil || s.owner.epoch < epoch || s.owner == predecessor && s.owner.epoch == epoch:
			o.transfer(s.slots, s.owner, n)
		case s.owner == c.myself:
			o.transfer(s.slots.Intersect(o.moves.owedTo(n)), s.owner, n)
		default:
			o.transfer(s.slots.Intersect(c.disowned), s.owner, n)
		}
	}
	c.setDisowned(c.disowned.Without(n.slots).Union(n.slots.Without(slots)))
	o.redirectOpenSlots(n)
	if leader != n && !leader.votes() && (hadSlots || n.shard == leader.shard && epoch > leader.epoch) {
		o.replacedBy(n)
	}
}

// transfer moves slots, and closes those that were open and leave their shard.
func (o *ownership) transfer(slots slotSet, from, to *node) {
	c := o.c
	c.move(slots, from, to)
	if from == c.myself {
		o.moves.onLost(slots, to)
	}
	maps.DeleteFunc(c.migrating, func(slot int, _ *node) bool { return slots.Has(slot) && to.shard != c.myself.shard })
	maps.DeleteFunc(c.importing, func(slot int, source *node) bool { return slots.Has(slot) && to.shard != source.shard })
}

// redirectOpenSlots lets migrations go on with the new primary of the other shard.
func (o *ownership) redirectOpenSlots(primary *node) {
	for _, open := range []map[int]*node{o.c.migrating, o.c.importing} {
		for slot, peer := range open {
			if peer.shard == primary.shard && peer.epoch < primary.epoch {
				open[slot] = primary
				o.c.changed()
			}
		}
	}
}

// finishImports takes those of the slots that this primary is importing from source, which has
// given them up. Otherwise the two would send clients back and forth.
func (o *ownership) finishImports(source *node, slots slotSet) {
	var done topology.SlotSet
	for slot, from := range o.c.importing {
		if from == source && slots.Has(slot) {
			done.Add(slot)
		}
	}
	if o.c.myself.is(wire.Primary) && !done.Empty() {
		o.c.noticef("Node %s has given up %d slot(s) that I was importing. Taking them over.", source, done.Len())
		o.take(&done)
	}
}

// replacedBy reacts to the loss of the last slot that this node or its primary had.
func (o *ownership) replacedBy(n *node) {
	c, me := o.c, o.c.myself
	if i := slices.IndexFunc(c.nodes, func(p *node) bool { return p.votes() && p.shard == me.shard }); i >= 0 {
		n = c.nodes[i]
	}
	switch {
	case n.shard == me.shard || c.settings.ReplicaMigration:
		c.noticef("Configuration change detected. Reconfiguring myself as a replica of node %s in shard %s", n, n.shard)
		o.follow(n)
	case me.is(wire.Primary):
		c.noticef("My last slot was migrated to node %s in shard %s. I am now an empty primary.", n, n.shard)
	}
}

// witnesses are the nodes that would know if this primary had been replaced.
func (o *ownership) witnesses() []*node { return append([]*node{o.rival}, o.c.myself.replicas...) }

// resolveCollision gives this primary an epoch of its own. That renews its claim on all its
// slots, and would take them back from a successor that it has not heard of. So it first waits
// for answers from the witnesses, for a majority to be in reach, and for migrations to settle.
func (o *ownership) resolveCollision() {
	c, me := o.c, o.c.myself
	silent := func(n *node) bool { return !n.failing() && (n.out == nil || n.out.pongAt < o.rivalSince) }
	unsure := c.since(o.health.cutOffAt) < minRejoinDelay || o.lease.doubt != nil || !o.moves.unsettled().Empty()
	switch {
	case o.rival == nil:
	case !me.is(wire.Primary) || me.epoch != o.rival.epoch || c.since(o.rivalSince) > max(2*c.settings.NodeTimeout, startDelay):
		o.rival = nil
	case me.votes() && (unsure || slices.ContainsFunc(o.witnesses(), silent)):
	default:
		c.raiseEpoch(me, c.currentEpoch+1)
		c.announce(nextTick)
		c.noticef("configEpoch collision with node %s. configEpoch set to %d", o.rival, me.epoch)
		o.rival = nil
	}
}
