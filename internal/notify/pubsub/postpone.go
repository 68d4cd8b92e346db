package pubsub

// postponed is the messages that a publisher keeps during Postpone.
type postponed struct {
	on    bool
	list  []postponedMessage
	bytes []byte // the channels and bodies, one after the other
}

// postponedMessage is a call of Publish, Forward, Send or Feed.
type postponedMessage struct {
	kind          Kind    // Monitor for Feed
	to            *Client // nil unless it is Send
	heads         *Heads
	forward       func(k Kind, channel, message []byte) // nil unless it is Forward
	channel, body int                                   // their sizes in bytes
}

func (q *postponed) add(m postponedMessage, channel, body []byte) {
	m.channel, m.body = len(channel), len(body)
	q.list = append(q.list, m)
	q.bytes = append(append(q.bytes, channel...), body...)
}

// each visits the messages in their order.
func (q *postponed) each(visit func(m *postponedMessage, channel, body []byte)) {
	rest := q.bytes
	for i := range q.list {
		m := &q.list[i]
		visit(m, rest[:m.channel], rest[m.channel:m.channel+m.body])
		rest = rest[m.channel+m.body:]
	}
}

// Postpone keeps all messages in the publisher until EndPostponing, so that they can leave together.
func (p *Publisher) Postpone() { p.postponed.on = true }

// WithoutPostponing calls send, whose messages leave at once and overtake any that are kept.
func (p *Publisher) WithoutPostponing(send func()) {
	was := p.postponed.on
	p.postponed.on = false
	send()
	p.postponed.on = was
}

// Postponed returns about how many bytes the kept messages take.
func (p *Publisher) Postponed() int {
	const entryBytes = 48
	return len(p.postponed.bytes) + len(p.postponed.list)*entryBytes
}

// EndPostponing reports whether any messages were kept. If so, SendPostponed or ForgetPostponed has to follow.
func (p *Publisher) EndPostponing() (any bool) {
	p.postponed.on = false
	return len(p.postponed.list) > 0
}

// SendPostponed sends the kept messages to those who listen by now, with no other message between them.
func (p *Publisher) SendPostponed() {
	p.hub.mu.Lock()
	p.postponed.each(func(m *postponedMessage, channel, body []byte) {
		switch {
		case m.forward != nil: // below, because the links to other servers have locks of their own
		case m.to != nil:
			p.sendToLocked(m.to, m.heads, body)
		case m.kind == Monitor:
			p.feedLocked(body)
		default:
			p.publishLocked(m.kind, channel, body)
		}
	})
	p.hub.mu.Unlock()
	p.postponed.each(func(m *postponedMessage, channel, body []byte) {
		if m.forward != nil {
			m.forward(m.kind, channel, body)
		}
	})
	p.ForgetPostponed()
}

// ForgetPostponed drops the kept messages.
func (p *Publisher) ForgetPostponed() {
	q := &p.postponed
	clear(q.list)
	q.list, q.bytes = q.list[:0], q.bytes[:0]
	if max(cap(q.bytes), cap(q.list)) > keptFrame {
		q.list, q.bytes = nil, nil
	}
}

// Forward hands a message to a function that takes it to other servers, at once unless messages are postponed.
func (p *Publisher) Forward(to func(k Kind, channel, message []byte), k Kind, channel, message []byte) {
	if p.postponed.on {
		p.postponed.add(postponedMessage{kind: k, forward: to}, channel, message)
	} else {
		to(k, channel, message)
	}
}
