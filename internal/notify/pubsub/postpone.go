package pubsub

import "sigrun/internal/base/glob"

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

// Postpone keeps all messages in the publisher until EndPostponing. Another line could
// otherwise deliver one while the change that it tells of is still under way.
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

// EndPostponing reports whether any messages were kept. If so, the caller has to call ForgetPostponed.
func (p *Publisher) EndPostponing() (any bool) {
	p.postponed.on = false
	return len(p.postponed.list) > 0
}

// SendPostponed sends those messages in their order, to those who listen by now. No client may move meanwhile.
func (p *Publisher) SendPostponed() {
	q := &p.postponed
	rest := q.bytes
	for _, m := range q.list {
		channel, body := rest[:m.channel], rest[m.channel:m.channel+m.body]
		rest = rest[m.channel+m.body:]
		switch {
		case m.forward != nil:
			m.forward(m.kind, channel, body)
		case m.to != nil:
			p.Send(m.to, m.heads, body)
		case m.kind == Monitor:
			p.Feed(body)
		default:
			p.Publish(m.kind, channel, body)
		}
	}
}

// ForgetPostponed drops those messages.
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

// publishLater is Publish during Postpone.
func (p *Publisher) publishLater(k Kind, channel, message []byte) (n int) {
	s := p.hub.stripe(k, channel)
	s.mu.Lock()
	if t := s.topics[string(channel)]; t != nil {
		n = t.count
	}
	s.mu.Unlock()
	if k == Channel && p.hub.dirs[Pattern].count.Load() > 0 {
		n += p.countPatternListeners(channel)
	}
	// Even without a listener: a client may subscribe, and then still read what was there before the change.
	p.postponed.add(postponedMessage{kind: k}, channel, message)
	return n
}

func (p *Publisher) countPatternListeners(channel []byte) (n int) {
	for _, t := range *p.hub.patterns.all.Load() {
		if glob.Match(t.name, channel) {
			t.stripe.mu.Lock()
			n += t.count
			t.stripe.mu.Unlock()
		}
	}
	return n
}
