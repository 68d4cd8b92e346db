package pubsub

import "slices"

// postponed is the messages that a publisher keeps during Postpone.
type postponed struct {
	on                 bool
	subscriptionsFixed bool
	order              int // see SetOrder
	list               []postponedMessage
	memory             Batch // holds the copies of the channels and bodies
}

// postponedMessage is a call of Publish, Notify, Forward, Send or Feed.
type postponedMessage struct {
	kind          Kind    // Monitor for Feed
	to            *Client // nil unless it is Send
	heads         *Heads
	forward       Forwarder // nil unless it is Forward
	channel, body []byte
	order         int
}

func (q *postponed) add(m postponedMessage, channel, body []byte) {
	m.channel, m.body = q.memory.copyOf(channel), q.memory.copyOf(body)
	m.order = q.order
	q.list = append(q.list, m)
}

// Postpone keeps all messages in the publisher until EndPostponing, so that they can leave together.
// subscriptionsFixed says that no other client can subscribe meanwhile, so a message without listeners can be dropped.
func (p *Publisher) Postpone(subscriptionsFixed bool) {
	p.postponed.on, p.postponed.subscriptionsFixed = true, subscriptionsFixed
}

// WithoutPostponing calls send, whose messages leave at once and overtake any that are kept.
func (p *Publisher) WithoutPostponing(send func()) {
	was := p.postponed.on
	p.postponed.on = false
	send()
	p.postponed.on = was
}

// Postponed returns about how many bytes the kept messages take.
func (p *Publisher) Postponed() int {
	const entryBytes = 96
	return p.postponed.memory.copied + len(p.postponed.list)*entryBytes
}

// EndPostponing reports whether any messages were kept. If so, SendPostponed or ForgetPostponed has to follow.
func (p *Publisher) EndPostponing() (any bool) {
	p.postponed.on = false
	return len(p.postponed.list) > 0
}

// SendPostponed sends the kept messages to their current subscribers, with no other message between them.
func (p *Publisher) SendPostponed() {
	if !p.hub.outline.unheard(p.postponed.list...) {
		p.hub.mu.Lock()
		for i := range p.postponed.list {
			p.sendLocked(&p.postponed.list[i])
		}
		p.hub.mu.Unlock()
	}
	p.hub.forward(p.postponed.list...)
	p.ForgetPostponed()
}

func (p *Publisher) sendLocked(m *postponedMessage) {
	switch {
	case m.forward != nil: // sent after unlocking, because links to other servers have their own locks
	case m.to != nil:
		p.sendToLocked(m.to, m.heads, m.body)
	case m.kind == Monitor:
		p.feedLocked(m.body)
	default:
		p.publishLocked(m.kind, m.channel, m.body)
	}
}

// forward hands on the messages that have a Forwarder, with no other message between them.
func (h *Hub) forward(messages ...postponedMessage) {
	if !slices.ContainsFunc(messages, func(m postponedMessage) bool { return m.forward != nil }) {
		return
	}
	h.forwarding.Lock()
	defer h.forwarding.Unlock()
	for i := range messages {
		if m := &messages[i]; m.forward != nil {
			m.forward.Publish(m.kind, m.channel, m.body)
		}
	}
}

// SetOrder gives the messages that are kept from now on their place for SendInOrder. It must not fall until then.
func (p *Publisher) SetOrder(order int) { p.postponed.order = order }

// SendInOrder ends the postponing of several publishers of one hub, and sends their messages as if one publisher had
// kept them all, by ascending SetOrder.
func SendInOrder(publishers []*Publisher) {
	first := publishers[0]
	var lists [][]postponedMessage
	for _, p := range publishers {
		if p.EndPostponing() {
			lists = append(lists, p.postponed.list)
		}
	}
	if lists == nil {
		return
	}
	var forwards []postponedMessage
	first.hub.mu.Lock()
	for len(lists) > 0 {
		next := 0
		for i := range lists {
			if lists[i][0].order < lists[next][0].order {
				next = i
			}
		}
		m := &lists[next][0]
		first.sendLocked(m)
		if m.forward != nil {
			forwards = append(forwards, *m)
		}
		lists[next] = lists[next][1:]
		if len(lists[next]) == 0 {
			lists = slices.Delete(lists, next, next+1)
		}
	}
	first.hub.mu.Unlock()
	first.hub.forward(forwards...)
	for _, p := range publishers {
		p.ForgetPostponed()
	}
}

// ForgetPostponed drops the kept messages.
func (p *Publisher) ForgetPostponed() {
	q := &p.postponed
	clear(q.list)
	q.list = q.list[:0]
	if cap(q.list) > keptItems {
		q.list = nil
	}
	q.memory.reset()
}

// Forwarder takes messages to other servers.
type Forwarder interface {
	Publish(k Kind, channel, message []byte)
}

// Forward hands a message to a Forwarder, at once unless messages are postponed.
func (p *Publisher) Forward(to Forwarder, k Kind, channel, message []byte) {
	if p.postponed.on {
		p.postponed.add(postponedMessage{kind: k, forward: to}, channel, message)
	} else {
		p.hub.forward(postponedMessage{kind: k, forward: to, channel: channel, body: message})
	}
}
