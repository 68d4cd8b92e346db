package pubsub

import (
	"hash/maphash"
	"math/bits"
	"sync/atomic"

	"sigrun/internal/base/glob"
)

// outline tells a publisher, without the hub's lock, that nobody listens to a channel. Most messages of a server with a
// few subscribers are for nobody, such as keyspace events and the results of tasks, and must not queue up at one lock.
//
// It is a counting Bloom filter with one hash function. It holds the names of the channels, and the literal beginnings
// of the patterns.
type outline struct {
	version  atomic.Uint64 // rises after each change
	lengths  atomic.Uint64 // bit n: the beginning of some pattern has n bytes
	counters [1 << 14]atomic.Int32

	perLength [maxBeginning + 1]int // guarded by Hub.mu
}

// maxBeginning is how many bytes of a pattern's beginning count.
const maxBeginning = 63

var outlineSeed = maphash.MakeSeed()

func (o *outline) counterOf(name []byte) *atomic.Int32 {
	return &o.counters[maphash.Bytes(outlineSeed, name)%uint64(len(o.counters))]
}

// update records that a topic has come (+1) or gone (-1). The hub is locked.
func (o *outline) update(k Kind, name []byte, change int) {
	if k == Pattern {
		name = glob.Prefix(name)
		n := min(len(name), maxBeginning)
		name = name[:n]
		o.perLength[n] += change
		if o.perLength[n] > 0 {
			o.lengths.Or(1 << n)
		} else {
			o.lengths.And(^uint64(1 << n))
		}
	}
	o.counterOf(name).Add(int32(change))
	o.version.Add(1)
}

// mayMatch reports whether a topic may get the messages of channel.
func (o *outline) mayMatch(channel []byte) bool {
	for lengths := o.lengths.Load(); lengths != 0; lengths &= lengths - 1 {
		if n := bits.TrailingZeros64(lengths); n <= len(channel) && o.counterOf(channel[:n]).Load() > 0 {
			return true
		}
	}
	return o.counterOf(channel).Load() > 0
}

// unheard reports whether none of the messages had a receiver on this server, at one instant during the call.
func (o *outline) unheard(messages ...postponedMessage) bool {
	version := o.version.Load()
	for i := range messages {
		if m := &messages[i]; m.forward == nil && (m.to != nil || m.kind == Monitor || o.mayMatch(m.channel)) {
			return false
		}
	}
	return o.version.Load() == version
}
