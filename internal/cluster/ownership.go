package cluster

import (
	"maps"
	"slices"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
)

// ownership decides who serves which slot, and whom this node follows.
//
// The rules are those of the Redis Cluster specification ("Hash slots configuration propagation").
// Every heartbeat of a primary claims its slots with its configEpoch. A slot without an owner goes
// to any claim, and otherwise to a claim with a higher epoch than its owner has. A node whose claim
// is outdated gets an UPDATE that names the owner. A primary that loses its last slot becomes a
// replica of the winner, which is how an old primary rejoins after a failover.
//
// As in Valkey, a slot that its owner no longer claims stays with it in our table, so that clients
// see no gap. It is then in core.disowned, and any claim wins it.
type ownership struct {
	c         *core
	net       *network
	detector  *detector
	lease     *lease
	transfers *transfers

	rival      *node // a primary with the same epoch as this one
	rivalSince instant
}

// follow makes this node, which has no slots, a replica.
func (o *ownership) follow(primary *node) {
	c, me := o.c, o.c.myself
	data := &c.data
	if primary.shard != me.shard {
		data.foreign = true
		data.currentAt = 0
		clear(c.migrating)
		clear(c.importing)
	} else if me.is(wire.Primary) && !c.offsetIsFinal() {
		c.term++ // the successor may lack the last writes
	}

	data.foreign = data.foreign || data.lost
	data.diverged = data.diverged || data.foreign || me.is(wire.Primary)
	data.lost = false
	data.LinkUp = false
	data.Refusing = false
	c.paused = false

	// A stale FAIL would start an election before this node has synchronized. If the primary really is down, it will
	// soon be flagged again.
	primary.flags &^= wire.Failed
	c.setRole(me, wire.Replica, primary)
	c.saveBeforeSending()
	c.announce(atOnce)
}

// becomePrimary makes this node a primary, so far without slots.
func (o *ownership) becomePrimary() {
	c := o.c
	c.setRole(c.myself, wire.Primary, nil)
	c.setShard(c.myself, c.myself.shard) // this node may still have replicas from when it was last a primary
	c.data.foreign = false
	c.data.diverged = false
	c.saveBeforeSending()
	c.announce(atOnce)
}

// replacePrimary makes this replica the primary of its shard, with a new epoch.
func (o *ownership) replacePrimary(epoch uint64) {
	c := o.c
	old := c.myself.primary
	c.noticef("Setting myself to primary in shard %s after failover; my old primary is %s", old.shard, old)
	o.becomePrimary()
	c.raiseEpoch(c.myself, epoch)
	c.move(old.slots, old, c.myself)
}

// onPrimary handles the heartbeat of a primary.
func (o *ownership) onPrimary(l *Link, sender *node, p *wire.Packet) {
	c, me := o.c, o.c.myself
	if p.ConfigEpoch < sender.epoch && sender.isVoter() {
		return // p is stale: a newer packet arrived first on the other link
	}

	o.transfers.onClaim(sender, p.ConfigEpoch, p.Slots)
	differs := p.ConfigEpoch > sender.epoch || !sender.is(wire.Primary) || *sender.slots != *p.Slots
	if differs || c.disowned != noSlots {
		o.applyClaim(sender, p.ConfigEpoch, p.Slots)
		o.finishImports(sender, sender.slots.Without(p.Slots))
		o.correct(l, sender, p)
	}

	// Of two primaries with the same epoch, the one with the smaller ID takes a new one.
	collides := me.is(wire.Primary) && sender.epoch == me.epoch
	if collides && me.id < sender.id && o.rival == nil {
		o.beginCollision(sender)
	}
}

// onReplica handles the heartbeat of a replica, which repeats the claim of its primary.
func (o *ownership) onReplica(l *Link, sender *node, p *wire.Packet) {
	primary := o.c.member(p.Primary)
	if !sender.is(wire.Replica) || sender.primary != primary {
		if electedSince(sender, primary, p) {
			return
		}
		o.demote(sender, primary, p)
	}
	if primary != nil {
		o.correct(l, primary, p)
	}
}

// electedSince reports whether sender has replaced primary since it sent p as its replica.
func electedSince(sender, primary *node, p *wire.Packet) bool {
	if primary == nil || primary.shard != sender.shard {
		return false
	}
	leadsShard := sender.isVoter() || primary.primary == sender
	return leadsShard && p.ConfigEpoch < sender.epoch
}

// demote records that n follows primary, which is nil if it is unknown.
func (o *ownership) demote(n, primary *node, p *wire.Packet) {
	c := o.c
	switch {
	case primary == c.myself:
		o.finishImports(n, n.slots)
	case primary != nil && showsFailover(n, primary, p):
		// The successor's own claim is still under way. Clients should see no gap until then.
		c.setDisowned(c.disowned.Union(n.slots))
		inherited := n.slots.Intersect(p.Slots)
		o.applyClaim(primary, p.ConfigEpoch, primary.slots.Union(inherited))
	}

	c.move(n.slots, n, nil)
	c.setRole(n, wire.Replica, primary)
	if primary != nil {
		c.noticef("Node %s is now a replica of node %s in shard %s", n, primary, primary.shard)
	}
	o.leaveReplicaChain()
}

// showsFailover reports whether p, in which n declares itself a replica of successor, is our first sign that successor
// has replaced n.
func showsFailover(n, successor *node, p *wire.Packet) bool {
	ledShard := n.is(wire.Primary) && (n.isVoter() || successor.primary == n)
	return ledShard && p.ConfigEpoch >= successor.epoch
}

// leaveReplicaChain makes this replica follow its primary's primary, if its own primary has become a replica.
func (o *ownership) leaveReplicaChain() {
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
		o.becomePrimary()
	}
}

// onUpdate handles an UPDATE, in which a third node passes on a claim.
func (o *ownership) onUpdate(claim wire.Claim) {
	n := o.c.member(claim.ID)
	if n != nil && n != o.c.myself && claim.Epoch > n.epoch {
		o.transfers.onClaim(n, claim.Epoch, claim.Slots)
		o.applyClaim(n, claim.Epoch, claim.Slots)
	}
}

// correct sends an UPDATE for each newer owner of the slots that p attributes to claimant. It
// reports whether there was one.
func (o *ownership) correct(l *Link, claimant *node, p *wire.Packet) (outdated bool) {
	if *claimant.slots == *p.Slots && claimant.epoch <= p.ConfigEpoch {
		return false
	}
	for _, s := range o.c.splitByOwner(p.Slots.Without(o.c.disowned)) {
		if s.owner != nil && s.owner.epoch > p.ConfigEpoch {
			o.net.sendUpdate(l, s.owner)
			outdated = true
		}
	}
	return outdated
}

// applyClaim processes the claim that n, another node, is a primary and serves exactly these slots.
func (o *ownership) applyClaim(n *node, epoch uint64, slots slotSet) {
	c := o.c
	ourPrimary := c.myself.primaryOrSelf()
	hadSlots := ourPrimary.isVoter()
	predecessor := n.primary

	if !n.is(wire.Primary) {
		c.noticef("Reconfiguring node %s as primary for shard %s", n, n.shard)
		c.setRole(n, wire.Primary, nil)
	}
	c.raiseEpoch(n, epoch)

	for _, s := range c.splitByOwner(slots) {
		switch {
		case s.owner == n:
		case s.owner == nil, s.owner.epoch < epoch, s.owner == predecessor && s.owner.epoch == epoch:
			o.transfer(s.slots, s.owner, n)
		case s.owner == c.myself: // a lower epoch wins only what we have granted
			o.transfer(s.slots.Intersect(o.transfers.owedTo(n)), s.owner, n)
		default: // a lower epoch wins only slots that their owner has given up
			o.transfer(s.slots.Intersect(c.disowned), s.owner, n)
		}
	}
	givenUp := n.slots.Without(slots)
	c.setDisowned(c.disowned.Without(n.slots).Union(givenUp))
	o.redirectOpenSlots(n)

	// A primary that never had slots is replaced by a newer one of its own shard.
	newerInShard := n.shard == ourPrimary.shard && epoch > ourPrimary.epoch
	if n != ourPrimary && !ourPrimary.isVoter() && (hadSlots || newerInShard) {
		o.onLastSlotLost(n)
	}
}

// transfer reassigns slots, and clears the migrating or importing state of those that leave the source's shard.
func (o *ownership) transfer(slots slotSet, from, to *node) {
	c := o.c
	c.move(slots, from, to)
	if from == c.myself {
		o.transfers.onLost(slots, to)
	}
	if to.shard != c.myself.shard {
		c.migrating.close(slots)
	}
	maps.DeleteFunc(c.importing, func(slot int, source *node) bool {
		return slots.Has(slot) && to.shard != source.shard
	})
}

// redirectOpenSlots lets migrations go on with the new primary of the other shard.
func (o *ownership) redirectOpenSlots(primary *node) {
	for _, open := range []openSlots{o.c.migrating, o.c.importing} {
		for slot, peer := range open {
			if peer.shard == primary.shard && peer.epoch < primary.epoch {
				open[slot] = primary
				o.c.changed()
			}
		}
	}
}

// finishImports takes ownership of any of slots that this primary is importing from source, which has given them up.
// Otherwise the two nodes would redirect clients to each other.
func (o *ownership) finishImports(source *node, slots slotSet) {
	c := o.c
	var done topology.SlotSet
	for slot, from := range c.importing {
		if from == source && slots.Has(slot) {
			done.Add(slot)
		}
	}
	if !c.myself.is(wire.Primary) || done.Empty() {
		return
	}

	c.noticef("Node %s has given up %d slot(s) that I was importing. Taking them over.", source, done.Len())
	c.importing.close(&done)
	c.assign(&done, c.myself)
	c.bumpEpoch()
}

// onLastSlotLost reacts when winner has taken the last slot of this node or of its primary.
func (o *ownership) onLastSlotLost(winner *node) {
	c, me := o.c, o.c.myself
	servesOurShard := func(n *node) bool { return n.isVoter() && n.shard == me.shard }
	if i := slices.IndexFunc(c.nodes, servesOurShard); i >= 0 {
		winner = c.nodes[i] // the shard lives on under a new primary, so stay in it
	}

	switch {
	case winner.shard == me.shard || c.settings.ReplicaMigration:
		c.noticef("Configuration change detected. Reconfiguring myself as a replica of node %s in shard %s",
			winner, winner.shard)
		o.follow(winner)
	case me.is(wire.Primary):
		c.noticef("My last slot was migrated to node %s in shard %s. I am now an empty primary.", winner, winner.shard)
	}
}

// beginCollision notes that rival has the same epoch as this primary.
func (o *ownership) beginCollision(rival *node) {
	o.rival = rival
	o.rivalSince = o.c.now
	for _, n := range o.collisionWitnesses() {
		o.net.ping(n)
	}
}

// collisionWitnesses are the nodes that would know if this primary had been replaced.
func (o *ownership) collisionWitnesses() []*node {
	return append([]*node{o.rival}, o.c.myself.replicas...)
}

// resolveCollision gives this primary an epoch of its own, so that no two claims can tie. This is the
// specification's "configEpoch conflicts resolution algorithm", but with a wait. The new epoch renews
// the claim on all slots, and would take them back from a successor that this node has not heard of.
func (o *ownership) resolveCollision() {
	c, me := o.c, o.c.myself
	if o.rival == nil {
		return
	}

	collides := me.is(wire.Primary) && me.epoch == o.rival.epoch
	outdated := c.since(o.rivalSince) > max(2*c.settings.NodeTimeout, startDelay)
	if !collides || outdated {
		o.rival = nil
		return
	}
	if me.isVoter() && o.mayHaveLostSlots() {
		return
	}

	c.raiseEpoch(me, c.currentEpoch+1)
	c.announce(nextTick)
	c.noticef("configEpoch collision with node %s. configEpoch set to %d", o.rival, me.epoch)
	o.rival = nil
}

// mayHaveLostSlots reports whether a claim on this primary's slots may exist that it has not heard.
func (o *ownership) mayHaveLostSlots() bool {
	wasCutOff := o.c.since(o.detector.cutOffAt) < minRejoinDelay
	if wasCutOff || o.lease.confirmation != nil || !o.transfers.unsettled().Empty() {
		return true
	}
	owesAnswer := func(n *node) bool { return !n.failing() && (n.out == nil || n.out.pongAt < o.rivalSince) }
	return slices.ContainsFunc(o.collisionWitnesses(), owesAnswer)
}
