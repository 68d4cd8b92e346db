package exec

import (
	"math"
	"math/bits"
	"strings"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/ds/dict"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
)

// A transaction or a script counts the receivers of a message when it calls PUBLISH, but sends the message when it
// commits. The channel's subscribers must not change in between, and no partition protects them.
//
// So the publisher pins the channel until its messages have left. Any number of publishers can pin a channel, and none
// waits for another. A command that changes subscriptions makes sure that none of its channels is pinned, and keeps new
// pins out while it runs. If one is pinned, it stops the world instead, which waits for the publishers and cannot be
// starved by them. That is rare, because a pin mostly lasts a microsecond.

// channelPins is the pinned channels of a server, in stripes by their hashes. A uint64 is a set of stripes.
type channelPins [64]struct {
	mu     sync.Mutex     // the stripes come after the partitions, in ascending order, and before the hub's lock
	byHash map[uint64]int // the number of publishers
	_      [48]byte
}

// pinBytes is about how much memory a pin takes.
const pinBytes = 48

// pin pins a channel until the worker's postponed messages have left.
func (p *messages) pin(channel []byte) {
	hash := dict.Hash(channel)
	if n := len(p.pinned); n > 0 && p.pinned[n-1] == hash {
		return
	}
	p.pinned = append(p.pinned, hash)
	stripe := &p.w.engine.pins[hash%64]
	stripe.mu.Lock()
	defer stripe.mu.Unlock()
	if stripe.byHash == nil {
		stripe.byHash = map[uint64]int{}
	}
	stripe.byHash[hash]++
}

// unpin ends the worker's pins.
func (p *messages) unpin() {
	const maxKept = 1024
	many := len(p.pinned) > maxKept
	for _, hash := range p.pinned {
		stripe := &p.w.engine.pins[hash%64]
		stripe.mu.Lock()
		if stripe.byHash[hash] > 1 {
			stripe.byHash[hash]--
		} else {
			delete(stripe.byHash, hash)
		}
		if many && len(stripe.byHash) == 0 {
			stripe.byHash = nil // a map never shrinks
		}
		stripe.mu.Unlock()
	}
	p.pinned = p.pinned[:0]
	if many {
		p.pinned = nil
	}
}

// changesSubscriptions reports whether spec is SUBSCRIBE, UNSUBSCRIBE, one of their variants, or RESET.
func changesSubscriptions(spec *command.Spec) bool {
	return spec.Is(command.AllowSubscribed) && (spec.Is(command.PubSub) || spec.Name == "reset")
}

// keepOutPins is for a command of s that changesSubscriptions. If that may change the receivers of a pinned channel,
// keepOutPins returns false. Otherwise nobody can pin such a channel until admitPins.
func (p *messages) keepOutPins(c *command.Ctx, s *session.Session) bool {
	pins := &p.w.engine.pins
	hashes, anyChannel := affectedChannels(make([]uint64, 0, 8), c, s.Push.Listener)
	if anyChannel {
		p.keptOut = math.MaxUint64
	}
	for _, hash := range hashes {
		p.keptOut |= 1 << (hash % 64)
	}
	isPinned := false
	for set := p.keptOut; set != 0; set &= set - 1 {
		stripe := &pins[bits.TrailingZeros64(set)]
		stripe.mu.Lock()
		isPinned = isPinned || anyChannel && len(stripe.byHash) > 0
	}
	for _, hash := range hashes {
		isPinned = isPinned || pins[hash%64].byHash[hash] > 0
	}
	if isPinned {
		p.admitPins()
	}
	return !isPinned
}

// admitPins undoes keepOutPins, if that has succeeded.
func (p *messages) admitPins() {
	for ; p.keptOut != 0; p.keptOut &= p.keptOut - 1 {
		p.w.engine.pins[bits.TrailingZeros64(p.keptOut)].mu.Unlock()
	}
}

// affectedChannels appends the hashes of the channels whose receivers c may change. With a pattern, that may be any
// channel. listener is nil for a client that has never subscribed.
func affectedChannels(hashes []uint64, c *command.Ctx, listener *pubsub.Client) (_ []uint64, anyChannel bool) {
	switch names := c.Argv[1:]; {
	case len(names) > 0 && strings.HasPrefix(c.Spec.Name, "p"):
		return nil, true
	case len(names) > 0 || listener == nil:
		for _, name := range names {
			hashes = append(hashes, dict.Hash(name))
		}
		return hashes, false
	}
	add := func(name []byte) bool {
		hashes = append(hashes, dict.Hash(name))
		return false
	}
	listener.Any(pubsub.Channel, add)
	listener.Any(pubsub.Shard, add)
	return hashes, listener.Count(pubsub.Pattern) > 0
}
