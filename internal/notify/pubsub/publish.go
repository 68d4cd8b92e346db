package pubsub

import (
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/bigbuf"
)

// Publisher publishes messages from one event loop, or from outside all loops. It belongs to one goroutine.
type Publisher struct {
	// Own means that the publisher's event loop checks its box when the running command ends, so it need not be woken.
	Own bool

	hub       *Hub
	loop      int
	frame     []byte // the message that is being published
	postponed postponed

	_ [128]byte // the publishers of all loops are allocated side by side
}

// NewPublisher returns a publisher for the event loop with index loop, or for another goroutine if loop is -1.
func (h *Hub) NewPublisher(loop int) *Publisher { return &Publisher{hub: h, loop: loop} }

// keptFrame is how much memory for a message is kept, in bytes. A larger message is not copied
// into the boxes: they share it.
const keptFrame = 64 << 10

// words holds the first element of each kind's message array.
var words = [...]string{Channel: "message", Pattern: "pmessage", Shard: "smessage"}

// Publish sends a message to the subscribers of a channel and of matching patterns
// (kind Channel), or of a shard channel (kind Shard). It returns the number of
// deliveries; each matching pattern of a client counts as one.
func (p *Publisher) Publish(k Kind, channel, message []byte) (n int) {
	h := p.hub
	if !h.outline.unheard(postponedMessage{kind: k, channel: channel}) {
		h.mu.Lock()
		defer h.mu.Unlock()
		if !p.postponed.on {
			return p.publishLocked(k, channel, message)
		}
		h.eachMatch(k, channel, func(_ Kind, t *topic) { n += t.count })
	}
	if p.postponed.on && (n > 0 || !p.postponed.subscriptionsFixed) {
		p.postponed.add(postponedMessage{kind: k}, channel, message)
	}
	return n
}

// Notify publishes a message to a channel without counting the receivers. For a postponed message, that saves matching
// the patterns twice.
func (p *Publisher) Notify(channel, message []byte) {
	if p.postponed.on {
		p.postponed.add(postponedMessage{kind: Channel}, channel, message)
	} else {
		p.Publish(Channel, channel, message)
	}
}

func (p *Publisher) publishLocked(k Kind, channel, message []byte) (n int) {
	p.hub.eachMatch(k, channel, func(kind Kind, t *topic) {
		if kind == Pattern {
			p.begin(words[kind], t.name, channel, message)
		} else {
			p.begin(words[kind], channel, message)
		}
		n += p.send(t, true)
	})
	return n
}

// eachMatch visits the topics that get the messages of a channel. The hub is locked.
func (h *Hub) eachMatch(k Kind, channel []byte, visit func(Kind, *topic)) {
	if t := h.topics[k][string(channel)]; t != nil {
		visit(k, t)
	}
	if k != Channel || len(h.topics[Pattern]) == 0 {
		return
	}
	for _, p := range h.patterns.matching(channel) {
		visit(Pattern, p.topic)
	}
}

// begin encodes the message: an array of the word and the parts.
func (p *Publisher) begin(word string, parts ...[]byte) {
	size := 0
	for _, part := range parts {
		size += len(part) + 32 // plus RESP framing
	}
	w := resp.Writer{Buf: p.room(size + 32)}
	w.Array(1 + len(parts))
	w.BulkString(word)
	for _, part := range parts {
		w.Bulk(part)
	}
	p.frame = w.Buf
}

// room returns an empty frame for n bytes. A large one is freed by send.
func (p *Publisher) room(n int) []byte {
	switch {
	case n > keptFrame:
		return bigbuf.Alloc(n)
	case n > cap(p.frame):
		return make([]byte, 0, min(2*n, keptFrame))
	}
	return p.frame[:0]
}

// send puts the frame into the boxes of all listeners of t. The hub is locked.
func (p *Publisher) send(t *topic, push bool) int {
	i := Item{Push: push, Bytes: p.frame}
	if cap(p.frame) > keptFrame {
		i.Shared, p.frame = bigbuf.Own(p.frame), nil
		defer i.Shared.Release()
	}
	for n := range t.lists {
		l := &t.lists[n]
		l.shared = true
		i.To, i.own = l.to, p.Own && l.loop == p.loop
		p.hub.boxes[l.loop].put(i)
	}
	return t.count
}

// Tell queues a complete reply for a client on the publisher's own event loop, after everything already in the box. If
// push is set, the reply starts with an array marker.
func (p *Publisher) Tell(c *Client, bytes []byte, push bool) {
	p.hub.boxes[c.loop].put(Item{To: []Listener{{Client: c}}, Push: push, Bytes: bytes, own: p.Own})
}

// Send sends a message to one client on any event loop.
func (p *Publisher) Send(c *Client, heads *Heads, body []byte) {
	if p.postponed.on {
		p.postponed.add(postponedMessage{to: c, heads: heads}, nil, body)
		return
	}
	p.hub.mu.Lock()
	defer p.hub.mu.Unlock()
	p.sendToLocked(c, heads, body)
}

func (p *Publisher) sendToLocked(c *Client, heads *Heads, body []byte) {
	p.hub.boxes[c.loop].put(Item{
		To: []Listener{{Client: c}}, Heads: heads, Bytes: body, own: p.Own && c.loop == p.loop,
	})
}

// Feed sends a line, encoded as a complete reply, to all MONITOR clients.
func (p *Publisher) Feed(line []byte) {
	if p.postponed.on {
		p.postponed.add(postponedMessage{kind: Monitor}, nil, line)
		return
	}
	p.hub.mu.Lock()
	defer p.hub.mu.Unlock()
	p.feedLocked(line)
}

func (p *Publisher) feedLocked(line []byte) {
	if t := p.hub.topics[Monitor][""]; t != nil {
		p.frame = append(p.room(len(line)), line...)
		p.send(t, false)
	}
}
