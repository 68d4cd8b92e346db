package pubsub

// subscription ties a client to a topic.
type subscription struct {
	topic      *topic
	at         int           // index in the topic's listener list; guarded by Hub.mu
	prev, next *subscription // links in the client's list of subscriptions
}

// subscriptions are a client's topics of one kind, oldest first. UNSUBSCRIBE
// without arguments confirms them in that order.
type subscriptions struct {
	first, last *subscription
	n           int
	index       map[string]*subscription // keyed by topic name; nil while a linear search suffices
}

// few is how many subscriptions are searched one by one.
const few = 8

// find returns the subscription to the topic with this name, or nil.
func (s *subscriptions) find(name []byte) *subscription {
	if s.index != nil {
		return s.index[string(name)]
	}
	sub := s.first
	for sub != nil && string(sub.topic.name) != string(name) {
		sub = sub.next
	}
	return sub
}

func (s *subscriptions) add(sub *subscription) {
	if s.last == nil {
		s.first = sub
	} else {
		s.last.next = sub
	}
	sub.prev, s.last = s.last, sub
	s.n++
	switch {
	case s.index != nil:
		s.index[string(sub.topic.name)] = sub
	case s.n > few:
		s.index = make(map[string]*subscription, 2*few)
		for o := s.first; o != nil; o = o.next {
			s.index[string(o.topic.name)] = o
		}
	}
}

func (s *subscriptions) remove(sub *subscription) {
	if sub.prev == nil {
		s.first = sub.next
	} else {
		sub.prev.next = sub.next
	}
	if sub.next == nil {
		s.last = sub.prev
	} else {
		sub.next.prev = sub.prev
	}
	sub.prev, sub.next = nil, nil // an undelivered message may still refer to sub
	s.n--
	delete(s.index, string(sub.topic.name))
}
