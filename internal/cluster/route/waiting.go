package route

import (
	"bytes"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/storage/keyspace"
)

// redirectWaiting sends away the clients that wait for keys or shard messages which will no
// longer come here.
func (r *Router) redirectWaiting(w *exec.Worker, before *topology.View) {
	v := r.now.View
	lost := before.ShardSlots()
	if demoted := v.Myself.Replica && !before.Myself.Replica; !demoted {
		lost = lost.Without(v.ShardSlots())
	}
	anyLost := !lost.Empty()
	if !anyLost && r.engine.Sessions.Waits.Blocked.Load() == 0 {
		return
	}

	r.engine.Sessions.Each(func(s *session.Session) {
		if err := r.checkBlocked(s); err != nil {
			w.Blocking.Unblock(s, err)
		}
		if anyLost && s.Push.Subscriptions(pubsub.Shard) > 0 {
			s.Conn.Post(func(home *exec.Worker) { unsubscribe(home, s, lost) })
		}
	})
}

// closeSubscribers makes the subscribers of channels and patterns connect elsewhere.
func (r *Router) closeSubscribers() {
	r.engine.Sessions.Each(func(s *session.Session) {
		if s.Push.Subscriptions(pubsub.Channel)+s.Push.Subscriptions(pubsub.Pattern) > 0 {
			s.Kill(nil)
		}
	})
}

// checkBlocked returns the error that ends the wait of s, or nil if s may go on waiting here.
func (r *Router) checkBlocked(s *session.Session) error {
	keys := exec.BlockedKeys(s)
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

// unsubscribe ends the subscriptions of s to the shard channels of some slots. It runs on the
// loop of s.
func unsubscribe(w *exec.Worker, s *session.Session, slots *hashslot.SlotSet) {
	var names [][]byte
	l := s.Push.Listener
	l.Any(pubsub.Shard, func(name []byte) bool {
		if slots.Has(hashslot.Slot(name)) {
			names = append(names, bytes.Clone(name))
		}
		return false
	})

	for _, name := range names {
		l.Unsubscribe(pubsub.Shard, name)
		w.Messages.Mailbox.Unsubscribed(s)
		out := resp.Writer{Proto3: s.Proto3}
		out.Push(3)
		out.BulkString("sunsubscribe")
		out.Bulk(name)
		out.Int(int64(l.Count(pubsub.Shard)))
		s.Conn.Write(out.Buf)
	}
}
