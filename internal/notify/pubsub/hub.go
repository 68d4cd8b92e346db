// Package pubsub tracks subscriptions and carries messages to the subscribers. It knows
// nothing of connections or commands. Each listener (Client) lives on one event loop.
//
//	Publisher ──finds the topic──▶ topic  "news"  loop 0: c1 c7 c9 │ loop 2: c4
//	          ──one item per loop──▶ Box 0 [… item │ item │ item]   Box 2 [… item]
//	                                  │ the loop takes all items at once
//	                                  ▼
//	                                 c1 c7 c9, as bytes that are encoded
//
// A topic is a channel, pattern or shard channel that has listeners. It keeps one list
// of listeners per loop. One lock, Hub.mu, guards all topics and orders all messages.
// A message for nobody does without it (outline.go).
//
// A message is encoded once. A Box receives those bytes and borrows the loop's list of
// listeners without copying it. Subscribing appends to the list, beyond the part that
// the item sees. Unsubscribing first copies the list if it is lent out.
//
// # Invariants
//
//  1. A message's recipients are fixed while the hub is locked. Clients that
//     subscribe later, or unsubscribed earlier, do not get it.
//  2. Items are put into the boxes under that lock, so all listeners see all messages in
//     the same order. The messages of one command, transaction or script are sent under
//     one hold of the lock (postpone.go), so no other message comes between them.
//  3. A loop takes the items of its own command when that command ends. It takes other
//     loops' items before it executes any request that was sent after the publisher got
//     its reply.
//  4. Nothing is published while a Client moves to another loop.
package pubsub

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Kind is a kind of topic.
type Kind uint8

// Kinds of topics. Monitor is the stream of all commands; it has no name.
const (
	Channel Kind = iota
	Pattern
	Shard
	Monitor
	kinds
)

// Hub holds all topics and boxes of a server. It is safe for concurrent use.
type Hub struct {
	boxes   []Box
	clients atomic.Int64
	counts  [kinds]atomic.Int64 // number of topics of each kind, readable without the lock

	outline outline

	_        [64]byte   // keeps the lock off the cache lines of counts and outline
	mu       sync.Mutex // taken before the lock of a box
	topics   [kinds]map[string]*topic
	patterns patterns

	// forwarding keeps the messages of one command together on their way to other servers. It is not mu, because a link
	// holds its own lock while it publishes what arrives.
	forwarding sync.Mutex
}

// topic is guarded by Hub.mu.
type topic struct {
	name  []byte
	lists []list // one per event loop that has listeners, unordered
	count int    // listeners in all
}

// list is a topic's listeners on one event loop.
type list struct {
	loop   int
	shared bool // queued items may share the slice below, so copy it before removing
	to     []Listener
}

// Listener is a client in the list of a topic.
type Listener struct {
	Client *Client
	sub    *subscription
}

// New returns an empty hub for the given number of event loops. wake is called when a loop that may be asleep should
// check its box. It runs on any goroutine with locks held, so it must not block.
func New(loops int, wake func(loop int)) *Hub {
	h := &Hub{boxes: make([]Box, loops)}
	for k := range h.topics {
		h.topics[k] = map[string]*topic{}
	}
	for i := range h.boxes {
		h.boxes[i].wake = func() { wake(i) }
	}
	return h
}

// Box returns the mailbox of the event loop with index loop.
func (h *Hub) Box(loop int) *Box { return &h.boxes[loop] }

// Topics is how many topics of a kind have listeners.
func (h *Hub) Topics(k Kind) int { return int(h.counts[k].Load()) }

// Clients returns the number of clients with a subscription other than MONITOR.
func (h *Hub) Clients() int { return int(h.clients.Load()) }

// NoSubscribers reports whether there are no channel or pattern subscriptions.
func (h *Hub) NoSubscribers() bool {
	return h.counts[Channel].Load() == 0 && h.counts[Pattern].Load() == 0
}

// Listeners is how many clients listen to a topic.
func (h *Hub) Listeners(k Kind, name []byte) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.topics[k][string(name)]; t != nil {
		return t.count
	}
	return 0
}

// Each calls f for each topic of a kind, in no order. The names must not be
// changed.
func (h *Hub) Each(k Kind, f func(name []byte)) {
	var names [][]byte
	h.mu.Lock()
	for _, t := range h.topics[k] {
		names = append(names, t.name)
	}
	h.mu.Unlock()
	for _, name := range names {
		f(name)
	}
}

// join puts c into the list of a topic.
func (h *Hub) join(k Kind, name []byte, c *Client) *subscription {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topics[k][string(name)]
	if t == nil {
		t = &topic{name: slices.Clone(name)}
		h.topics[k][string(name)] = t
		h.counts[k].Add(1)
		h.outline.update(k, name, +1)
		if k == Pattern {
			h.patterns.add(t)
		}
	}
	sub := &subscription{topic: t}
	t.enter(Listener{c, sub})
	return sub
}

// quit removes c from a topic, and deletes the topic if c was its last listener.
func (h *Hub) quit(k Kind, c *Client, sub *subscription) {
	t := sub.topic
	h.mu.Lock()
	defer h.mu.Unlock()
	t.leave(c.loop, sub)
	if t.count > 0 {
		return
	}
	delete(h.topics[k], string(t.name))
	h.counts[k].Add(-1)
	h.outline.update(k, t.name, -1)
	if k == Pattern {
		h.patterns.remove(t)
	}
}

func (t *topic) listOf(loop int) int {
	return slices.IndexFunc(t.lists, func(l list) bool { return l.loop == loop })
}

// enter adds a listener to the topic's list for its client's event loop.
func (t *topic) enter(l Listener) {
	i := t.listOf(l.Client.loop)
	if i < 0 {
		i = len(t.lists)
		t.lists = append(t.lists, list{loop: l.Client.loop})
	}
	l.sub.at = len(t.lists[i].to)
	t.lists[i].to = append(t.lists[i].to, l)
	t.count++
}

// leave removes the listener of sub from the topic's list for an event loop.
func (t *topic) leave(loop int, sub *subscription) {
	i := t.listOf(loop)
	l := &t.lists[i]
	if l.shared {
		l.to, l.shared = slices.Clone(l.to), false
	}
	last := len(l.to) - 1
	l.to[sub.at] = l.to[last]
	l.to[sub.at].sub.at = sub.at
	l.to[last] = Listener{}
	l.to = l.to[:last]
	t.count--
	if last == 0 {
		t.lists = slices.Delete(t.lists, i, i+1)
	}
}
