package exec

import (
	"slices"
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

// channelPins is the pinned channels of a server.
type channelPins struct {
	mu     sync.Mutex     // comes after the partitions, and before the hub's lock
	byHash map[uint64]int // the number of publishers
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
	pins := &p.w.engine.pins
	pins.mu.Lock()
	defer pins.mu.Unlock()
	pins.byHash[hash]++
}

// unpin ends the worker's pins.
func (p *messages) unpin() {
	if len(p.pinned) == 0 {
		return
	}
	pins := &p.w.engine.pins
	pins.mu.Lock()
	defer pins.mu.Unlock()
	for _, hash := range p.pinned {
		if pins.byHash[hash] > 1 {
			pins.byHash[hash]--
		} else {
			delete(pins.byHash, hash)
		}
	}
	const maxKept = 1024
	p.pinned = p.pinned[:0]
	if cap(p.pinned) > maxKept {
		p.pinned = nil
		pins.byHash = shrunk(pins.byHash)
	}
}

// shrunk returns a copy of m that takes only the memory which its entries need.
func shrunk(m map[uint64]int) map[uint64]int {
	small := make(map[uint64]int, len(m))
	for hash, n := range m {
		small[hash] = n
	}
	return small
}

// changesSubscriptions reports whether spec is SUBSCRIBE, UNSUBSCRIBE, one of their variants, or RESET.
func changesSubscriptions(spec *command.Spec) bool {
	return spec.Is(command.AllowSubscribed) && (spec.Is(command.PubSub) || spec.Name == "reset")
}

// keepOutPins is for a command of s that changesSubscriptions. If it would change the receivers of a pinned channel,
// keepOutPins returns false. Otherwise nobody can pin a channel until admitPins.
func (p *messages) keepOutPins(c *command.Ctx, s *session.Session) bool {
	pins := &p.w.engine.pins
	pins.mu.Lock()
	if len(pins.byHash) > 0 && pins.meets(c, s.Push.Listener) {
		pins.mu.Unlock()
		return false
	}
	p.keepsOutPins = true
	return true
}

// admitPins undoes keepOutPins, if that has succeeded.
func (p *messages) admitPins() {
	if p.keepsOutPins {
		p.keepsOutPins = false
		p.w.engine.pins.mu.Unlock()
	}
}

// meets reports whether c may change the receivers of a pinned channel. Any pattern may. listener is nil for a client
// that has never subscribed.
func (pins *channelPins) meets(c *command.Ctx, listener *pubsub.Client) bool {
	isPinned := func(channel []byte) bool { return pins.byHash[dict.Hash(channel)] > 0 }
	if names := c.Argv[1:]; len(names) > 0 {
		return strings.HasPrefix(c.Spec.Name, "p") || slices.ContainsFunc(names, isPinned)
	}
	return listener != nil && (listener.Count(pubsub.Pattern) > 0 ||
		listener.Any(pubsub.Channel, isPinned) || listener.Any(pubsub.Shard, isPinned))
}
