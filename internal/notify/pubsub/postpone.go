package pubsub

// postponed is the messages that a publisher keeps during Postpone.
type postponed struct {
	on                 bool
	subscriptionsFixed bool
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
}

func (q *postponed) add(m postponedMessage, channel, body []byte) {
	m.channel, m.body = q.memory.copyOf(channel), q.memory.copyOf(body)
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
	const entryBytes = 80
	return p.postponed.memory.copied + len(p.postponed.list)*entryBytes
}

// EndPostponing reports whether any messages were kept. If so, SendPostponed or ForgetPostponed has to follow.
func (p *Publisher) EndPostponing() (any bool) {
	p.postponed.on = false
	return len(p.postponed.list) > 0
}

// SendPostponed sends the kept messages to their current subscribers, with no other message between them.
func (p *Publisher) SendPostponed() {
	p.hub.mu.Lock()
	for _, m := range p.postponed.list {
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
	p.hub.mu.Unlock()
	for _, m := range p.postponed.list {
		if m.forward != nil {
			m.forward.Publish(m.kind, m.channel, m.body)
		}
	}
	p.ForgetPostponed()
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
		to.Publish(k, channel, message)
	}
}
