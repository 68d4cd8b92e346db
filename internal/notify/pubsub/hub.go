// Package pubsub tracks subscriptions and carries messages to the subscribers. It knows
// nothing of connections or commands. It calls each event loop a line, and each
// listener (Client) lives on one line.
//
//	Publisher ──finds the topic──▶ topic  "news"  line 0: c1 c7 c9 │ line 2: c4
//	          ──one item per line──▶ Box 0 [… item │ item │ item]   Box 2 [… item]
//	                                  │ the line takes all items at once
//	                                  ▼
//	                                 c1 c7 c9, as bytes that are encoded
//
// A topic is a channel, pattern or shard channel that has listeners. It keeps one list
// of listeners per line. Topics are hashed into stripes, each with its own lock. A
// publisher locks the channel's stripe. While holding that lock, it locks the stripe of
// each matching pattern in turn.
//
// A message is encoded once. A Box receives those bytes and borrows the line's list of
// listeners without copying it. Subscribing appends to the list, beyond the part that
// the item sees. Unsubscribing first copies the list if it is lent out.
//
// # Invariants
//
//  1. A message's recipients are fixed while the stripe is locked. Clients that
//     subscribe later, or unsubscribed earlier, do not get it.
//  2. A topic's items are put into the boxes under its lock, so all listeners of a
//     channel see its messages in the same order.
//  3. A line takes the items of its own command when that command ends. It takes other
//     lines' items before it executes any request that was sent after the publisher got
//     its reply.
//  4. Nothing is published while a Client moves to another line. Whoever moves it stops
//     the lines, and Hub.moving stops the publishers that have no line.
package pubsub

import (
	"hash/maphash"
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

// stripes is how many locks the topics of a kind share. A power of two.
const stripes = 64

// Hub holds all topics and boxes of a server. It is safe for concurrent use.
type Hub struct {
	dirs     [kinds]directory
	patterns patterns
	boxes    []Box
	clients  atomic.Int64
	seed     maphash.Seed
	moving   sync.RWMutex // see invariant 4; taken before any other lock
}

// directory is the topics of one kind.
type directory struct {
	stripes [stripes]stripe
	count   atomic.Int64 // of topics
}

type stripe struct {
	mu     sync.Mutex
	topics map[string]*topic
	_      [48]byte // the next lock is on another cache line
}

// topic is guarded by its stripe.
type topic struct {
	name   []byte
	stripe *stripe
	lists  []list // of the lines that have listeners, in no order
	count  int    // listeners in all
}

// list is a topic's listeners on one line.
type list struct {
	line int
	lent bool // items in a box may look at to
	to   []Listener
}

// Listener is a client in the list of a topic.
type Listener struct {
	Client *Client
	sub    *subscription
}

// patterns lists the topics of kind Pattern. Publishers read it without a lock.
type patterns struct {
	mu   sync.Mutex
	all  atomic.Pointer[[]*topic]
	gone map[*topic]bool // those of all that nobody listens to any more
}

// New returns an empty hub for the given number of lines. wake is called when a line
// that may be asleep should check its box. It runs on any goroutine with locks held, so
// it must not block.
func New(lines int, wake func(line int)) *Hub {
	h := &Hub{boxes: make([]Box, lines), seed: maphash.MakeSeed()}
	for k := range h.dirs {
		for i := range h.dirs[k].stripes {
			h.dirs[k].stripes[i].topics = map[string]*topic{}
		}
	}
	for i := range h.boxes {
		h.boxes[i].wake = func() { wake(i) }
	}
	h.patterns.all.Store(&[]*topic{})
	h.patterns.gone = map[*topic]bool{}
	return h
}

// Box is the box of a line.
func (h *Hub) Box(line int) *Box { return &h.boxes[line] }

// Topics is how many topics of a kind have listeners.
func (h *Hub) Topics(k Kind) int { return int(h.dirs[k].count.Load()) }

// Clients returns the number of clients with a subscription other than MONITOR.
func (h *Hub) Clients() int { return int(h.clients.Load()) }

// NoSubscribers reports whether there are no channel or pattern subscriptions.
func (h *Hub) NoSubscribers() bool {
	return h.dirs[Channel].count.Load() == 0 && h.dirs[Pattern].count.Load() == 0
}

// Listeners is how many clients listen to a topic.
func (h *Hub) Listeners(k Kind, name []byte) int {
	s := h.stripe(k, name)
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.topics[string(name)]; t != nil {
		return t.count
	}
	return 0
}

// Each calls f for each topic of a kind, in no order. The names must not be
// changed.
func (h *Hub) Each(k Kind, f func(name []byte)) {
	var names [][]byte
	for i := range h.dirs[k].stripes {
		s := &h.dirs[k].stripes[i]
		s.mu.Lock()
		for _, t := range s.topics {
			names = append(names, t.name)
		}
		s.mu.Unlock()
	}
	for _, name := range names {
		f(name)
	}
}

func (h *Hub) stripe(k Kind, name []byte) *stripe {
	return &h.dirs[k].stripes[maphash.Bytes(h.seed, name)%stripes]
}

// join puts c into the list of a topic.
func (h *Hub) join(k Kind, name []byte, c *Client) *subscription {
	s := h.stripe(k, name)
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.topics[string(name)]
	if t == nil {
		t = &topic{name: slices.Clone(name), stripe: s}
		s.topics[string(name)] = t
		h.dirs[k].count.Add(1)
		if k == Pattern {
			h.patterns.add(t)
		}
	}
	sub := &subscription{topic: t}
	t.enter(Listener{c, sub})
	return sub
}

// quit takes c out of the list of a topic, which goes with its last listener.
func (h *Hub) quit(k Kind, c *Client, sub *subscription) {
	t := sub.topic
	t.stripe.mu.Lock()
	defer t.stripe.mu.Unlock()
	t.leave(c.line, sub)
	if t.count > 0 {
		return
	}
	delete(t.stripe.topics, string(t.name))
	h.dirs[k].count.Add(-1)
	if k == Pattern {
		h.patterns.remove(t)
	}
}

func (t *topic) listOf(line int) int {
	return slices.IndexFunc(t.lists, func(l list) bool { return l.line == line })
}

// enter adds a listener to the list of its client's line.
func (t *topic) enter(l Listener) {
	i := t.listOf(l.Client.line)
	if i < 0 {
		i = len(t.lists)
		t.lists = append(t.lists, list{line: l.Client.line})
	}
	l.sub.at = len(t.lists[i].to)
	t.lists[i].to = append(t.lists[i].to, l)
	t.count++
}

// leave removes the listener of sub from the list of a line.
func (t *topic) leave(line int, sub *subscription) {
	i := t.listOf(line)
	l := &t.lists[i]
	if l.lent {
		l.to, l.lent = slices.Clone(l.to), false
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

// add appends t behind what others see of the list.
func (p *patterns) add(t *topic) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := append(*p.all.Load(), t)
	p.all.Store(&all)
}

// remove rebuilds the list only when half of it is gone, because others may be reading it, and a
// client may drop many patterns at once. Until then publishers find the topic without listeners.
func (p *patterns) remove(t *topic) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := *p.all.Load()
	p.gone[t] = true
	if 2*len(p.gone) < len(old) {
		return
	}
	all := make([]*topic, 0, len(old)-len(p.gone))
	for _, o := range old {
		if !p.gone[o] {
			all = append(all, o)
		}
	}
	clear(p.gone)
	p.all.Store(&all)
}
