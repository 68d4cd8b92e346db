package exec

import (
	"bytes"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
)

// A message often arises on another loop than its receiver's. The sender cannot write to that connection: it has no
// lock, and a reply may be half written. Posting to each receiver would work, but a channel with 10,000 subscribers
// would then cost 10,000 messages between threads.
//
// So the sender puts one item into the box of each loop that has receivers, and that loop copies it out between two
// replies. A session that cannot take output right now, because it is moving or its command is detached, collects its
// messages in Session.Push.Undelivered.

// mailbox delivers messages to the sessions of one loop.
type mailbox struct {
	turn  *turn
	out   *output
	box   *pubsub.Box
	batch pubsub.Batch // the items that are being delivered
}

// deliver sends all waiting messages, after the replies so far and before later ones.
func (m *mailbox) deliver() {
	if !m.box.Empty() && !m.turn.handedOver {
		m.deliverAll()
	}
}

func (m *mailbox) deliverAll() {
	m.box.Take(&m.batch)
	m.out.beginMessages()
	l := m.turn.loop
	l.Out = slices.Grow(l.Out, m.batch.Copied()) // grow only once, as the batch may be large
	for i := range m.batch.Items {
		m.deliverItem(&m.batch.Items[i])
	}
	m.batch.Release()
	m.out.endMessages()
}

// deliverItem appends an item to the loop's output once per protocol, and queues that byte range for each receiver. A
// large item is not copied: the receivers share it.
func (m *mailbox) deliverItem(item *pubsub.Item) {
	l := m.turn.loop
	offsets := [2]int{-1, -1} // where the RESP2 and RESP3 encodings start in l.Out
	for _, to := range item.To {
		s := to.Client.Owner.(*session.Session)
		// item.To was built when the message was sent. A session that has since moved to another loop gets the message
		// there.
		if s.Worker != m.turn.loopIndex || s.Is(session.Closing) || !item.For(to.Client) {
			continue
		}
		head, ok := item.Head(to.Client, s.Proto3)
		if !ok {
			continue
		}
		if isMoving := s.Conn.Loop() != l; isMoving || s.Is(session.Detached) {
			s.Push.Undelivered = item.Append(s.Push.Undelivered, head, s.Proto3)
			if !isMoving {
				m.out.w.limits.checkReply(s, len(s.Push.Undelivered))
			}
			continue
		}
		n := len(head) + len(item.Bytes)
		s.Usage.NetOut += uint64(n)
		if large := item.Shared; large != nil && n >= minSharedOutput {
			// Only the first byte differs between the protocols.
			l.Out = append(l.Out, item.Mark(item.Bytes[0], s.Proto3))
			l.Queue(s.Conn, len(l.Out)-1, len(l.Out))
			large.Hold()
			l.QueueShared(s.Conn, large, 1)
			continue
		}
		at := &offsets[s.Proto()-2]
		if *at < 0 {
			*at = len(l.Out)
			l.Out = item.Append(l.Out, head, s.Proto3)
		}
		l.Queue(s.Conn, *at, *at+n)
	}
}

// unsubscribed is called after a subscription of s ends. It delivers the pending messages of s ahead of the running
// command's reply, so that no message arrives after the unsubscribe confirmation.
func (m *mailbox) unsubscribed(s *session.Session) {
	if s.Push.Listener == nil {
		return
	}
	s.Set(session.Subscribed, s.Push.Listener.Total() > 0)
	waiting := m.box.Extract(nil, s.Push.Listener, s.Proto3)
	if len(waiting) == 0 {
		return
	}
	if s.Is(session.Detached) {
		s.Push.Undelivered = append(s.Push.Undelivered, waiting...)
		return
	}
	if s == m.turn.session {
		m.out.queueEarlier()
	}
	m.out.push(s, waiting)
}

// catchUp sends s the messages that arrived while it was detached, after the replies so far.
func (m *mailbox) catchUp(s *session.Session) {
	if s.Push.Undelivered != nil {
		m.sendUndelivered(s)
	}
}

func (m *mailbox) sendUndelivered(s *session.Session) {
	m.out.beginMessages()
	m.out.push(s, s.Push.Undelivered)
	m.out.endMessages()
	s.Push.Undelivered = nil
}

// adopt takes over the subscriptions of a session that comes from another loop, and
// sends the messages that waited for it there. The caller holds all worker locks.
func (m *mailbox) adopt(s *session.Session) {
	if s.Push.Listener == nil {
		return
	}
	waiting := s.Push.Listener.Move(s.Push.Undelivered, m.turn.loopIndex, s.Proto3)
	s.Push.Undelivered = nil
	if len(waiting) > 0 {
		m.out.push(s, waiting)
	}
}

// UnsubscribeSlots has the loop of s end its subscriptions to the shard channels of some slots, and tell the client.
// s must have subscribed to something. Any goroutine may call it.
func UnsubscribeSlots(s *session.Session, slots *hashslot.SlotSet) {
	s.Conn.Post(func(w *worker) { w.messages.mailbox.unsubscribeSlots(s, slots) })
}

func (m *mailbox) unsubscribeSlots(s *session.Session, slots *hashslot.SlotSet) {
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
		m.unsubscribed(s)
		out := resp.Writer{Proto3: s.Proto3}
		out.Push(3)
		out.BulkString("sunsubscribe")
		out.Bulk(name)
		out.Int(int64(l.Count(pubsub.Shard)))
		s.Conn.Write(out.Buf)
	}
}
