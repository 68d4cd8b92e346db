package route

import (
	"slices"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/storage/keyspace"
)

// redirectWaiting unblocks the clients that wait for keys which this node no longer serves, and ends subscriptions to
// shard channels in lost slots.
func (r *Router) redirectWaiting(w *exec.World, before *topology.View) {
	v := r.now.View
	lost := before.ShardSlots()
	if demoted := v.Myself.Replica && !before.Myself.Replica; !demoted {
		lost = lost.Without(v.ShardSlots())
	}
	anyLost := !lost.Empty()
	if !anyLost && !w.HasBlockedClients() {
		return
	}

	w.EachSession(func(s *session.Session) {
		if err := r.checkBlocked(w, s); err != nil {
			w.Unblock(s, err)
		}
		if anyLost && s.Push.Subscriptions(pubsub.Shard) > 0 {
			exec.UnsubscribeSlots(s, lost)
		}
	})
}

// closeSubscribers disconnects the subscribers of channels and patterns, so that they reconnect to another node.
func closeSubscribers(w *exec.World) {
	w.EachSession(func(s *session.Session) {
		if s.Push.Subscriptions(pubsub.Channel)+s.Push.Subscriptions(pubsub.Pattern) > 0 {
			s.Kill(nil)
		}
	})
}

// checkBlocked returns the error that ends the wait of s, or nil if s may go on waiting here.
func (r *Router) checkBlocked(w *exec.World, s *session.Session) error {
	keys := w.BlockedKeys(s)
	if len(keys) == 0 {
		return nil
	}

	v := r.now.View
	me := v.Myself
	slot := keys[0].Slot()
	inOtherSlot := func(k keyspace.Key) bool { return k.Slot() != slot }
	importsSlot := v.Importing[slot] != nil && !me.Replica
	switch owner := v.Owner(slot); {
	case v.Down:
		return errDown
	case owner == nil:
		return errUnserved
	case !r.alone && slices.ContainsFunc(keys, inOtherSlot):
		return errCrossSlot
	case owner == me, importsSlot, owner == me.Primary && readsReplica(s):
		return nil
	default:
		return r.redirection("MOVED", slot, owner, s)
	}
}
