package pubsub

import "slices"

// Client holds one connection's subscriptions. It belongs to its line; other goroutines
// may only find it in lists.
type Client struct {
	// Owner is for the caller's use.
	Owner any

	hub   *Hub
	line  int
	heard uint64 // items of the line's box up to here reached it before their turn
	subs  [kinds]subscriptions
	bytes int // that the subscriptions take, about
}

// subscription is a client's place in the list of a topic, guarded by its stripe.
type subscription struct {
	topic *topic
	at    int // in the list of the client's line
}

// subscriptions are a client's topics of one kind, in no order.
type subscriptions struct {
	all   []*subscription
	index map[string]int // into all; nil while they are few
}

// few is how many subscriptions are looked through one by one.
const few = 8

func (s *subscriptions) find(name []byte) int {
	if s.index != nil {
		if i, ok := s.index[string(name)]; ok {
			return i
		}
		return -1
	}
	return slices.IndexFunc(s.all, func(o *subscription) bool { return string(o.topic.name) == string(name) })
}

func (s *subscriptions) add(sub *subscription) {
	s.all = append(s.all, sub)
	switch {
	case s.index != nil:
		s.index[string(sub.topic.name)] = len(s.all) - 1
	case len(s.all) > few:
		s.index = make(map[string]int, 2*few)
		for i, o := range s.all {
			s.index[string(o.topic.name)] = i
		}
	}
}

func (s *subscriptions) remove(i int) {
	last := len(s.all) - 1
	if s.index != nil {
		delete(s.index, string(s.all[i].topic.name))
		if i < last {
			s.index[string(s.all[last].topic.name)] = i
		}
	}
	s.all[i], s.all[last] = s.all[last], nil
	s.all = s.all[:last]
}

// NewClient returns a client on a line that listens to nothing yet.
func (h *Hub) NewClient(line int, owner any) *Client {
	return &Client{Owner: owner, hub: h, line: line}
}

// Count is how many topics of a kind c listens to.
func (c *Client) Count(k Kind) int { return len(c.subs[k].all) }

// Total is how many channels, patterns and shard channels c listens to.
func (c *Client) Total() int { return c.Count(Channel) + c.Count(Pattern) + c.Count(Shard) }

// Subscribe subscribes c to a topic and reports whether the subscription is new. It
// copies name.
func (c *Client) Subscribe(k Kind, name []byte) bool {
	if c.subs[k].find(name) >= 0 {
		return false
	}
	if k != Monitor && c.Total() == 0 {
		c.hub.clients.Add(1)
	}
	c.subs[k].add(c.hub.join(k, name, c))
	c.bytes += subscriptionBytes + len(name)
	return true
}

// Unsubscribe ends a subscription and reports whether it existed. Earlier messages may
// still be in the box.
func (c *Client) Unsubscribe(k Kind, name []byte) bool {
	i := c.subs[k].find(name)
	if i < 0 {
		return false
	}
	c.drop(k, i)
	return true
}

func (c *Client) drop(k Kind, i int) {
	sub := c.subs[k].all[i]
	c.hub.quit(k, c, sub)
	c.bytes -= subscriptionBytes + len(sub.topic.name)
	c.subs[k].remove(i)
	if k != Monitor && c.Total() == 0 {
		c.hub.clients.Add(-1)
	}
}

// UnsubscribeAny ends one subscription of a kind and returns its name; nil if
// there is none left.
func (c *Client) UnsubscribeAny(k Kind) (name []byte) {
	if len(c.subs[k].all) == 0 {
		return nil
	}
	name = c.subs[k].all[0].topic.name
	c.drop(k, 0)
	return name
}

// Any reports whether f returns true for any of c's topics of kind k. f must not change
// the name.
func (c *Client) Any(k Kind, f func(name []byte) bool) bool {
	return slices.ContainsFunc(c.subs[k].all, func(s *subscription) bool { return f(s.topic.name) })
}

// Leave ends all subscriptions.
func (c *Client) Leave() {
	for k := range kinds {
		for len(c.subs[k].all) > 0 {
			c.drop(k, len(c.subs[k].all)-1)
		}
	}
}

// Move moves c to another line. Nothing may be published meanwhile. The caller must
// first take c's messages from the old line's box with Extract.
func (c *Client) Move(line int) {
	from := c.line
	for k := range c.subs {
		for _, sub := range c.subs[k].all {
			t := sub.topic
			t.stripe.mu.Lock()
			t.leave(from, sub)
			c.line = line
			t.enter(Listener{c, sub})
			t.stripe.mu.Unlock()
		}
	}
	c.line = line
	c.heard = c.hub.boxes[line].last()
}

// subscriptionBytes is about what a subscription takes: a place in the topic's list,
// and one in the client's.
const subscriptionBytes = 64

// Memory estimates the size of c's subscriptions in bytes.
func (c *Client) Memory() int { return c.bytes }
