package pubsub

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"sigrun/internal/sys/bigbuf"
)

// Box is the mailbox of one event loop. It holds the pending messages for that loop's subscribers.
type Box struct {
	full        atomic.Bool
	undelivered atomic.Int64 // the bytes of the items from put until Batch.Release

	mu     sync.Mutex
	batch  Batch
	seq    uint64 // sequence number of the last item
	called bool   // wake was called since the last Take
	wake   func()
}

// Batch is the items that an event loop takes from its Box at once.
type Batch struct {
	Items []Item

	block  []byte // where the bytes of the last items were copied to
	copied int    // bytes that were copied, for all items
	box    *Box   // the source of Items, once they have been taken
}

// Copied returns the total size in bytes of the small items, which the event loop copies again when it sends them.
func (b *Batch) Copied() int { return b.copied }

// A batch copies messages into blocks of these sizes, in bytes. A full block is followed by a new one rather than
// reallocated, because many items may be published before the event loop takes them.
const (
	blockMin = 4 << 10
	blockMax = 256 << 10
)

// Release drops the items once they are delivered.
func (b *Batch) Release() {
	bytes := 0
	for i := range b.Items {
		bytes += len(b.Items[i].Bytes)
		if s := b.Items[i].Shared; s != nil {
			s.Release()
		}
	}
	if bytes > 0 {
		b.box.undelivered.Add(-int64(bytes))
	}
	clear(b.Items)
	b.Items = b.Items[:0]
}

// reset empties the batch, and keeps its memory for later items unless that is much.
func (b *Batch) reset() {
	b.Release()
	b.block, b.copied = b.block[:0], 0
	if cap(b.block) > blockMax {
		b.block = nil
	}
	if cap(b.Items) > keptItems {
		b.Items = nil
	}
}

// copyOf returns a copy of p that lasts as long as the items do.
func (b *Batch) copyOf(p []byte) []byte {
	if cap(b.block)-len(b.block) < len(p) {
		b.block = make([]byte, 0, max(len(p), min(max(2*cap(b.block), blockMin), blockMax)))
	}
	at := len(b.block)
	b.block = append(b.block, p...)
	b.copied += len(p)
	return b.block[at:len(b.block):len(b.block)]
}

// Item is a message, or other ready-made output, together with its recipients.
type Item struct {
	// To lists the recipients. The reader must not change it.
	To []Listener
	// Push means that the bytes start with an array marker, which becomes a push marker
	// for RESP3 clients.
	Push bool
	// Heads is the prefix to send before Bytes, or nil.
	Heads *Heads
	// Bytes is what to send, in RESP2. The reader must not change it. It is valid until Batch.Release, unless the
	// reader holds Shared, which is nil for small items.
	Bytes  []byte
	Shared *bigbuf.Shared

	own bool // published by the command that the box's event loop is running
	seq uint64
}

// Heads are a message's prefixes in RESP2 and RESP3. An empty head means that clients
// of that protocol do not get the message. In RESP2 only subscribed clients get it,
// because others would mistake it for a reply.
type Heads [2]string

// Head is what c is sent before the bytes of i; ok is false if i is not for c.
func (i *Item) Head(c *Client, proto3 bool) (head string, ok bool) {
	switch {
	case i.Heads == nil:
		return "", true
	case proto3:
		return i.Heads[1], i.Heads[1] != ""
	}
	return i.Heads[0], i.Heads[0] != "" && c.Total() > 0
}

// Append appends what a client is sent for i, in the form of RESP3 if proto3 is set.
// head is what Head gave for it.
func (i *Item) Append(dst []byte, head string, proto3 bool) []byte {
	at := len(dst)
	dst = append(append(dst, head...), i.Bytes...)
	if i.Push { // other items may be empty
		dst[at] = i.Mark(dst[at], proto3)
	}
	return dst
}

// Mark returns the type marker to send in place of first, the marker that was
// published.
func (i *Item) Mark(first byte, proto3 bool) byte {
	if i.Push && proto3 {
		return '>'
	}
	return first
}

// For reports whether c, one of i.To, has yet to get the item.
func (i *Item) For(c *Client) bool { return i.own || i.seq > c.heard }

// keptItems is the largest capacity, in items, that a batch keeps for reuse.
const keptItems = 4 << 10

// Empty reports whether nothing is in the box.
func (b *Box) Empty() bool { return !b.full.Load() }

// put adds an item and wakes the event loop. An item with own set needs no wake-up: the loop itself put it, and takes
// it when its command ends.
func (b *Box) put(i Item) {
	b.mu.Lock()
	b.seq++
	i.seq = b.seq
	if i.Shared != nil {
		i.Shared.Hold()
	} else {
		i.Bytes = b.batch.copyOf(i.Bytes)
	}
	b.batch.Items = append(b.batch.Items, i)
	b.undelivered.Add(int64(len(i.Bytes)))
	b.full.Store(true)
	call := !i.own && !b.called
	b.called = b.called || call
	b.mu.Unlock()
	if call {
		b.wake()
	}
}

// Undelivered returns the bytes of the messages that the event loops have yet to deliver. A loop with many subscribers
// can fall far behind a publisher on another loop.
func (h *Hub) Undelivered() (bytes int64) {
	for i := range h.boxes {
		bytes += h.boxes[i].undelivered.Load()
	}
	return bytes
}

// Take moves the box's items into batch, and reuses batch's memory for later items. Only the box's event loop may call
// it.
func (b *Box) Take(batch *Batch) {
	batch.reset()
	b.mu.Lock()
	b.batch, *batch = *batch, b.batch
	batch.box = b
	b.called = false
	b.full.Store(false)
	b.mu.Unlock()
}

// Extract appends c's pending messages to dst, in RESP3 if proto3 is set, and marks them as delivered. It skips the
// messages of the event loop's running command.
func (b *Box) Extract(dst []byte, c *Client, proto3 bool) []byte {
	if b.Empty() {
		return dst
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.extract(dst, c, proto3)
}

// depart appends to dst the pending messages of a client that is moving to another event loop. Unlike Extract, it
// includes the messages of the running command, which must have yielded to other clients.
func (b *Box) depart(dst []byte, c *Client, proto3 bool) []byte {
	if b.Empty() {
		return dst
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.batch.Items {
		b.batch.Items[i].own = false // so that c does not get it again when it comes back
	}
	return b.extract(dst, c, proto3)
}

func (b *Box) extract(dst []byte, c *Client, proto3 bool) []byte {
	items := b.batch.Items
	first := sort.Search(len(items), func(i int) bool { return items[i].seq > c.heard })
	for i := range items[first:] {
		item := &items[first+i]
		if item.own || !item.For(c) || !slices.ContainsFunc(item.To, func(l Listener) bool { return l.Client == c }) {
			continue
		}
		if head, ok := item.Head(c, proto3); ok {
			dst = item.Append(dst, head, proto3)
		}
	}
	c.heard = b.seq
	return dst
}

func (b *Box) last() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.seq
}
