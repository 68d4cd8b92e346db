// Package route decides whether this node of a cluster serves a request, and where the client
// has to go if not. It is the admission check admission.Cluster. Clients can see which of several
// reasons wins, so the order is Valkey's.
//
// The rules are those of the Redis Cluster specification ("Redirection and resharding"). A node never
// forwards a command. MOVED names the owner of a slot, and the client remembers it. While a slot moves
// key by key, the source serves the keys that it still has. For the others it says ASK, which holds for
// one command only, and the target serves them after ASKING.
package route

import (
	"fmt"
	"sync/atomic"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
)

const (
	errCrossSlot    = command.RouteError("CROSSSLOT Keys in request don't hash to the same slot")
	errUnserved     = command.RouteError("CLUSTERDOWN Hash slot not served")
	errDown         = command.RouteError("CLUSTERDOWN The cluster is down")
	errDownReadOnly = command.RouteError("CLUSTERDOWN The cluster is down and only accepts read commands")
	errRemoved      = command.RouteError("CLUSTERDOWN This group has been removed from the cluster")
	errTryAgain     = command.RouteError("TRYAGAIN Multiple keys request during rehashing of slot")

	errScriptNotLocal  = command.ReplyError("ERR Attempted to access a non local key in a cluster node")
	errScriptCrossSlot = command.ReplyError("ERR Script attempted to access keys that do not hash to the same slot")
)

// ErrSlotMoving refuses a command that needs a slot whose move is not decided yet.
const ErrSlotMoving = command.RouteError("TRYAGAIN A slot is moving to this shard")

// State is what routing depends on.
type State struct {
	View     *topology.View
	Exported hashslot.SlotSet // slots that an atomic migration is moving away
	Paused   hashslot.SlotSet // slots whose writes wait until their migration ends

	// The fields below are used only in a cluster of quorum groups.
	Held    hashslot.SlotSet // slots about to leave; all commands that may use them wait
	Awaited hashslot.SlotSet // slots about to arrive; their commands wait instead of going back to the source
	Overdue bool             // commands for Awaited slots get TRYAGAIN instead of waiting
	Removed bool             // the group has left its cluster, so pub/sub messages neither arrive nor leave
	Follows bool             // this node is not the serving leader of its group
}

// Router routes the requests of one server. Its state changes only while all partitions are locked,
// so a request that was admitted runs under the same state.
type Router struct {
	// Group makes the final routing decision for a request that belongs to this shard, but was sent to a follower or
	// relayed by one. slot may be admission.NoSlot. In a quorum group, assign Group before the first call of Set.
	Group func(a *admission.Request, slot int, suitsReplica bool) error

	config *config.Store
	server *state.State
	now    State
	plain  hashslot.SlotSet // slots that are served here without further checks
	alone  bool             // this shard of the cluster has all slots, and none is moving
	paused bool             // now.Paused is not empty
	holds  bool             // now.Held is not empty
	awaits bool             // now.Awaited is not empty

	sending    [hashslot.Slots]atomic.Int32 // running MIGRATE commands per slot; see HoldWrites
	sendingAny atomic.Int32                 // how many MIGRATE commands are under way
	movePause  movePause
}

// New returns the router of a server. It takes effect with the first Set.
func New(cfg *config.Store, server *state.State) *Router { return &Router{config: cfg, server: server} }

// Set installs a new routing state, and redirects or wakes the waiting clients that it affects.
func (r *Router) Set(w *exec.World, now State) {
	if now == r.now {
		return
	}
	if now.Removed && !r.now.Removed {
		closeSubscribers(w)
	}
	before, v := r.now.View, now.View
	r.now = now
	r.paused, r.holds, r.awaits = !now.Paused.Empty(), !now.Held.Empty(), !now.Awaited.Empty()

	r.plain = hashslot.SlotSet{}
	if !v.Down && !now.Follows {
		r.plain = *v.Myself.Slots.Without(&now.Paused).Without(&now.Held)
	}
	for slot := range v.Migrating {
		r.plain.Remove(slot)
	}
	r.alone = v.ShardSlots().Len() == hashslot.Slots && len(v.Migrating) == 0 && now.Exported.Empty()

	w.Admission().SetRouting(r.check, &r.plain)
	if before != nil {
		r.redirectWaiting(w, before)
	}
	r.server.Changed()
}

// HoldWrites blocks writes to a slot while MIGRATE sends some of its keys. Otherwise a key that is deleted meanwhile
// would live on at the target. This matters only if the slot is migrating or importing. PauseMoves reports the keys as
// in transit until release is called.
//
// The caller has locked the slot's partition. release must be called once, from any goroutine.
func (r *Router) HoldWrites(slot int) (release func()) {
	r.sendingAny.Add(1)
	r.movePause.moves.Add(1)
	r.sending[slot].Add(1)
	return func() {
		r.sending[slot].Add(-1)
		r.sendingAny.Add(-1)
		r.server.Changed()
	}
}

// IsSending reports whether a MIGRATE is sending keys from any of slots and has yet to delete them here.
func (r *Router) IsSending(slots *hashslot.SlotSet) bool {
	for slot := range slots.All() {
		if r.sending[slot].Load() > 0 {
			return true
		}
	}
	return false
}

// CrossSlot reports whether a command may use keys of several slots. The caller holds a worker lock.
func (r *Router) CrossSlot() bool { return r.alone && r.config.Bool(config.ClusterCrossSlot) }

// Import is the session.Link of a connection over which slots arrive.
type Import interface {
	// Admit takes the place of routing. slot is admission.NoSlot for a command without keys.
	Admit(r *admission.Request, slot int) error
}

// check is the admission check for cluster routing. It returns nil if the request can run here now, and otherwise a
// redirection, an error or a wait.
func (r *Router) check(a *admission.Request) error {
	q := request{a}
	slot, single := q.slot()
	if !a.InScript {
		a.Routing.Slot = slot
	}

	var err error
	switch {
	case !single && !r.CrossSlot():
		err = errCrossSlot
	case a.Session.Is(session.SlotImport):
		return a.Session.Link.(Import).Admit(a, slot)
	case slot != admission.NoSlot && !r.plain.Has(slot):
		err = r.locate(q, slot)
	case r.now.Removed && q.Any(command.PubSub):
		err = errRemoved
	}
	cameToFollower := r.now.Follows || a.Session.Is(session.Relayed)
	if err == nil && cameToFollower && !a.InScript {
		err = r.Group(a, slot, q.suitsReplica())
	}
	if err == nil && r.awaits && !a.InScript && !q.queues() && q.runsAny("flushall", "flushdb") {
		err = r.awaitDecision(q)
	}

	switch {
	case a.InScript:
		return r.inScript(q, slot, err)
	case err == nil && r.mustWait(q, slot):
		return a.Pause()
	}
	return err
}

// locate returns nil if this node serves the request for slot, and otherwise a redirection, an error or a wait.
func (r *Router) locate(q request, slot int) error {
	v, s := r.now.View, q.Session
	me, owner := v.Myself, v.Owner(slot)
	switch {
	case r.now.Awaited.Has(slot):
		return r.awaitDecision(q)
	case owner == nil:
		return errUnserved
	}
	if v.Down {
		if err := r.whileDown(q); err != nil {
			return err
		}
	}

	inOurShard := owner == me || owner == me.Primary
	var target *topology.Node
	if inOurShard {
		target = v.Migrating[slot]
	}
	open := target != nil || v.Importing[slot] != nil
	if open && (!me.Replica || s.Is(session.ReadOnly)) {
		if decided, err := r.inOpenSlot(q, slot, target); decided {
			return err
		}
	}

	if owner == me || inOurShard && q.suitsReplica() {
		return nil
	}
	return r.redirection("MOVED", slot, owner, s)
}

// awaitDecision holds a request back until the source of the awaited slots has decided their move.
func (r *Router) awaitDecision(q request) error {
	if r.now.Overdue {
		return ErrSlotMoving
	}
	return q.Pause()
}

// whileDown returns nil if the request may run although the cluster is down.
func (r *Router) whileDown(q request) error {
	allowed := config.ClusterAllowReadsWhenDown
	if q.Any(command.PubSub) {
		allowed = config.ClusterAllowPubSubShardWhenDown
	}
	switch {
	case !r.config.Bool(allowed):
		return errDown
	case q.writes():
		return errDownReadOnly
	}
	return nil
}

// inOpenSlot routes a request for a slot that is migrating to target, or importing if target is nil. If decided is
// false, the request is routed as for any other slot.
func (r *Router) inOpenSlot(q request, slot int, target *topology.Node) (decided bool, err error) {
	q.Routing.Recheck = true // until the partition is locked, another loop may move the keys
	if q.Spec.Name == "migrate" && !r.now.View.Myself.Replica {
		return true, nil
	}

	keys := q.findKeys()
	migrating := target != nil
	asking := q.Session.Is(session.Asking) || q.Spec.Is(command.Asking)
	switch {
	case keys.stall.Exists():
		return true, command.WaitForStall(keys.stall)
	case keys.changesDB, migrating && keys.missing && keys.present:
		return true, errTryAgain
	case migrating && keys.missing:
		return true, r.redirection("ASK", slot, target, q.Session)
	case migrating || !asking:
		return false, nil
	case keys.several && keys.missing:
		return true, errTryAgain
	}
	return true, nil
}

// mustWait reports whether the request has to wait, usually because it might write to a slot whose writes are paused. A
// script or a write without keys might write to any slot. Once the node's write lease has expired, all slots are
// paused.
func (r *Router) mustWait(q request, slot int) bool {
	if r.holds && !q.queues() && q.mayUse(&r.now.Held, slot) {
		return true
	}
	// The source may have stopped listing the keys of the awaited slots.
	if r.awaits && !r.now.Overdue && !q.queues() && q.listsKeys() {
		return true
	}

	v := r.now.View
	movesPaused := len(v.Migrating) > 0 && r.movePause.active.Load()
	if movesPaused && q.Spec.Name == "migrate" && !q.queues() {
		return true
	}

	sending := v.HasOpenSlots() && r.sendingAny.Load() > 0
	leaseOver := !q.Leased()
	anySlotWaits := r.paused || sending || leaseOver
	if !anySlotWaits || !q.Any(command.Write|command.MayReplicate) || q.queues() {
		return false
	}
	if q.writesAnywhere() {
		return true
	}
	return slot != admission.NoSlot && (leaseOver || r.now.Paused.Has(slot) || r.sending[slot].Load() > 0)
}

// inScript converts verdict, the routing result for a command that a script calls, into the error that the script sees.
// A script that has to stay in one slot is bound to the slot of its first key.
func (r *Router) inScript(q request, slot int, verdict error) error {
	c := q.Routing
	switch {
	case verdict == errDown:
		return command.ReplyError("ERR Can not execute a command '" + q.Spec.Name + "' while the cluster is down")
	case verdict == errDownReadOnly:
		return command.ReplyError("ERR Can not execute a write command '" + q.Spec.Name +
			"' while the cluster is down and readonly")
	case verdict != nil:
		return errScriptNotLocal
	case slot == admission.NoSlot || !c.SingleSlotScript || r.CrossSlot():
	case c.Slot == admission.NoSlot:
		c.Slot = slot
	case c.Slot != slot:
		return errScriptCrossSlot
	}
	return nil
}

func (r *Router) redirection(word string, slot int, to *topology.Node, s *session.Session) error {
	return Redirection(word, slot, &to.Address, ClientOf(s, r.config))
}

// Redirection returns the error MOVED or ASK.
func Redirection(word string, slot int, to *topology.Address, client topology.Client) error {
	return command.RouteError(fmt.Sprintf("%s %d %s:%d", word, slot, to.HostFor(client), to.PortFor(client)))
}

// ClientOf returns the properties of s that determine which of a node's addresses the client is given.
func ClientOf(s *session.Session, cfg *config.Store) topology.Client {
	c := topology.Client{Prefers: topology.EndpointType(cfg.Int(config.ClusterPreferredEndpointType))}
	if s.Conn != nil {
		origin := s.Conn.Socket().Origin()
		c.TLS = s.Conn.TLS() != nil || origin != nil && origin.TLS
		c.IPv6 = s.Conn.Socket().Remote().Addr().Unmap().Is6()
	}
	return c
}
