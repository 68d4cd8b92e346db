package pubsub

// Client holds one connection's subscriptions. It belongs to its event loop; other goroutines may only find it in
// lists.
type Client struct {
	// Owner is for the caller's use.
	Owner any

	hub  *Hub
	loop int
	// heard is the sequence number up to which the box's items have already been delivered to this client, ahead of the
	// others.
	heard uint64
	subs  [kinds]subscriptions
	bytes int // approximate memory of the subscriptions
}

// NewClient returns a client without subscriptions. loop is the index of its event loop.
func (h *Hub) NewClient(loop int, owner any) *Client {
	return &Client{Owner: owner, hub: h, loop: loop}
}

// Count is how many topics of a kind c listens to.
func (c *Client) Count(k Kind) int { return c.subs[k].n }

// Total is how many channels, patterns and shard channels c listens to.
func (c *Client) Total() int { return c.Count(Channel) + c.Count(Pattern) + c.Count(Shard) }

// Subscribe subscribes c to a topic and reports whether the subscription is new. It
// copies name.
func (c *Client) Subscribe(k Kind, name []byte) bool {
	if c.subs[k].find(name) != nil {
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
	sub := c.subs[k].find(name)
	if sub == nil {
		return false
	}
	c.drop(k, sub)
	return true
}

func (c *Client) drop(k Kind, sub *subscription) {
	c.hub.quit(k, c, sub)
	c.bytes -= subscriptionBytes + len(sub.topic.name)
	c.subs[k].remove(sub)
	if k != Monitor && c.Total() == 0 {
		c.hub.clients.Add(-1)
	}
}

// UnsubscribeOldest ends the oldest subscription of a kind and returns its name; nil if
// there is none left.
func (c *Client) UnsubscribeOldest(k Kind) (name []byte) {
	sub := c.subs[k].first
	if sub == nil {
		return nil
	}
	name = sub.topic.name
	c.drop(k, sub)
	return name
}

// Any reports whether f returns true for any of c's topics of kind k. f must not change
// the name.
func (c *Client) Any(k Kind, f func(name []byte) bool) bool {
	for sub := c.subs[k].first; sub != nil; sub = sub.next {
		if f(sub.topic.name) {
			return true
		}
	}
	return false
}

// Leave ends all subscriptions.
func (c *Client) Leave() {
	for k := range kinds {
		for c.subs[k].n > 0 {
			c.drop(k, c.subs[k].last)
		}
	}
}

// Move moves c to the event loop with index loop. It appends to dst the messages that were waiting for c on the old
// loop, in RESP3 if proto3 is set. The caller has stopped all event loops; other publishers block on the hub's lock.
func (c *Client) Move(dst []byte, loop int, proto3 bool) []byte {
	c.hub.mu.Lock()
	defer c.hub.mu.Unlock()
	from := c.loop
	dst = c.hub.boxes[from].depart(dst, c, proto3)
	for k := range c.subs {
		for sub := c.subs[k].first; sub != nil; sub = sub.next {
			t := sub.topic
			t.leave(from, sub)
			c.loop = loop
			t.enter(Listener{c, sub})
		}
	}
	c.loop = loop
	c.heard = c.hub.boxes[loop].last()
	return dst
}

// subscriptionBytes is about what a subscription takes: a place in the topic's list,
// and one in the client's.
const subscriptionBytes = 64

// Memory estimates the size of c's subscriptions in bytes.
func (c *Client) Memory() int { return c.bytes }
