package cluster

import (
	"fmt"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
)

// Admin applies operator commands and slot migration events to a Machine. A method that returns an [Error] has changed
// nothing. The machine retains the slot sets passed to it.
type Admin struct {
	c         *core
	net       *network
	transfers *transfers
	ownership *ownership
	members   *membership
	election  *election
	manual    *manualFailover
}

func errorf(format string, args ...any) error { return Error("ERR " + fmt.Sprintf(format, args...)) }

// UnknownNode returns the error for an ID that is not in the table.
func UnknownNode(id string) error { return errorf("Unknown node %s", id) }

// Meet is CLUSTER MEET. It only begins the handshake.
func (a *Admin) Meet(ip string, port, busPort uint16) {
	a.members.beginHandshake(wire.Endpoint{IP: ip, Port: port, BusPort: busPort}, wire.MustMeet)
}

// Forget is CLUSTER FORGET. Heartbeats pass the ban on to the other nodes.
func (a *Admin) Forget(id string) error {
	c := a.c
	switch n := c.byID[id]; {
	case n == nil && c.banned(id): // already forgotten through gossip
	case n == nil:
		return UnknownNode(id)
	case n == c.myself:
		return errorf("I tried hard but I can't forget myself...")
	case n == c.myself.primary:
		return errorf("Can't forget my master!")
	default:
		a.members.forget(n, c.now+c.settings.BanFor)
		c.announce(nextTick)
	}
	return nil
}

// Replicate is CLUSTER REPLICATE id.
func (a *Admin) Replicate(id string, hasKeys bool) error {
	me := a.c.myself
	switch n := a.c.member(id); {
	case n == nil:
		return UnknownNode(id)
	case n == me:
		return errorf("Can't replicate myself")
	case n.is(wire.Replica):
		return errorf("I can only replicate a master, not a replica.")
	case me.is(wire.Primary) && (me.isVoter() || hasKeys):
		return errorf("To set a master the node must be empty and without assigned slots.")
	case n != me.primary:
		a.ownership.follow(n)
	}
	return nil
}

// Detach is CLUSTER REPLICATE NO ONE: a replica becomes the primary of a new shard. The caller
// deletes its data.
func (a *Admin) Detach() (wasReplica bool) {
	c := a.c
	if !c.myself.is(wire.Replica) {
		return false
	}
	a.ownership.becomePrimary()
	c.myself.flags &^= wire.HadReplicas
	c.myself.shard = c.newID()
	clear(c.migrating)
	clear(c.importing)
	c.noticef("Moving myself to a new shard %s.", c.myself.shard)
	return true
}

// Reset is CLUSTER RESET. The caller deletes the data of a replica.
func (a *Admin) Reset(hard, hasKeys bool) (wasReplica bool, err error) {
	c, me := a.c, a.c.myself
	if me.is(wire.Primary) && hasKeys {
		return false, errorf("CLUSTER RESET can't be called with master nodes containing keys")
	}

	wasReplica = a.Detach()
	for _, n := range c.nodes {
		if n != me {
			a.members.remove(n)
		}
	}
	c.move(me.slots, me, nil)
	clear(c.bans)
	c.paused = false

	if hard {
		c.currentEpoch, c.lastVoteEpoch, me.epoch = 0, 0, 0
		me.shard = c.newID()
		c.rename(me, c.newID())
		c.noticef("Node hard reset, now I'm %s", me.id)
	}
	c.saveBeforeSending()
	return wasReplica, nil
}

// Assigned returns the slots that have an owner.
func (a *Admin) Assigned() *topology.SlotSet {
	all := noSlots
	for _, n := range a.c.nodes {
		if n.isVoter() {
			all = all.Union(n.slots)
		}
	}
	return all
}

// AddSlots is CLUSTER ADDSLOTS, for slots that are not Assigned.
func (a *Admin) AddSlots(slots *topology.SlotSet) error {
	c := a.c
	if c.myself.is(wire.Replica) {
		return errorf("Please use ADDSLOTS only with masters.")
	}
	c.importing.close(slots)
	c.assign(slots, c.myself)
	return nil
}

// DeleteSlots is CLUSTER DELSLOTS.
func (a *Admin) DeleteSlots(slots *topology.SlotSet) {
	a.c.importing.close(slots)
	a.c.assign(slots, nil)
}

// FlushSlots is CLUSTER FLUSHSLOTS.
func (a *Admin) FlushSlots(hasKeys bool) error {
	if hasKeys {
		return errorf("DB must be empty to perform CLUSTER FLUSHSLOTS.")
	}
	a.DeleteSlots(a.c.myself.slots)
	return nil
}

// BumpEpoch is CLUSTER BUMPEPOCH. It does nothing if this node has the highest epoch already.
func (a *Admin) BumpEpoch() (epoch uint64, bumped bool) {
	c := a.c
	bumped = c.myself.epoch == 0 || c.myself.epoch != c.currentEpoch
	if bumped {
		c.bumpEpoch()
		c.noticef("New configEpoch set to %d", c.myself.epoch)
	}
	return c.myself.epoch, bumped
}

// SetEpoch is CLUSTER SET-CONFIG-EPOCH.
func (a *Admin) SetEpoch(epoch int64) error {
	switch {
	case epoch < 0:
		return errorf("Invalid config epoch specified: %d", epoch)
	case len(a.c.nodes) > 1:
		return errorf("The user can assign a config epoch only when the node does not know any other node.")
	case a.c.myself.epoch != 0:
		return errorf("Node config epoch is already non-zero")
	}
	a.c.raiseEpoch(a.c.myself, uint64(epoch))
	a.c.noticef("configEpoch set to %d via CLUSTER SET-CONFIG-EPOCH", epoch)
	return nil
}

// FailoverMode says whose consent a manual failover needs.
type FailoverMode uint8

// The modes of CLUSTER FAILOVER.
const (
	Graceful FailoverMode = iota // needs the consent of the primary and of a majority
	Force                        // needs the consent of a majority
	Takeover                     // needs no consent
)

// Failover is CLUSTER FAILOVER. Success means that it has begun.
func (a *Admin) Failover(mode FailoverMode) error {
	primary := a.c.myself.primary
	switch {
	case primary == nil:
		return errorf("You should send CLUSTER FAILOVER to a replica")
	case mode == Takeover:
		a.ownership.replacePrimary(a.c.currentEpoch + 1)
	case mode == Graceful && (primary.is(wire.Failed) || !primary.connected()):
		return errorf("Master is down or failed, please use CLUSTER FAILOVER FORCE")
	case mode == Graceful && a.manual.isCandidate() && a.election.campaign.requestedVotes():
		// The votes for the first request are on their way, and a new campaign would throw them away.
	default:
		a.election.endCampaign()
		a.manual.request(mode == Force)
	}
	return nil
}

// Grant offers slots to the target of a migration. They are Unsettled from now on. The grant has
// to be on disk before the target hears of it.
func (a *Admin) Grant(target string, slots *topology.SlotSet) {
	a.transfers.grant(a.c.member(target), slots)
}

// Reserve picks the epoch for a later Claim of slots that source is going to grant, and announces it to the cluster.
// The migration target may ask for the grant once Machine.Reserving returns false.
func (a *Admin) Reserve(source string, slots *topology.SlotSet) {
	if n := a.c.member(source); n != nil {
		a.transfers.reserve(slots, n)
	}
}

// Claim takes slots that a migration's source has granted. They are Unsettled until a majority has
// heard of it. Claim does nothing on a replica, or without Reserve.
func (a *Admin) Claim(slots *topology.SlotSet) {
	r := a.transfers.openReservation(slots)
	if r == nil || a.c.myself.is(wire.Replica) {
		return
	}
	a.c.importing.close(slots)
	a.transfers.claim(r)
}

// EndMigration drops a reservation that was not claimed, and begins to take a Grant back.
func (a *Admin) EndMigration(slots *topology.SlotSet) { a.transfers.end(slots) }

// KillLinks is DEBUG CLUSTERLINK KILL.
func (a *Admin) KillLinks(id string, outbound, inbound bool) error {
	n := a.c.byID[id]
	switch n {
	case nil:
		return UnknownNode(id)
	case a.c.myself:
		return errorf("Cannot free cluster link(s) to myself")
	}
	if outbound {
		a.net.close(n.out)
	}
	if inbound {
		a.net.close(n.in)
	}
	return nil
}
