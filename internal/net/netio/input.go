package netio

import (
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// carrySlack is how much unused capacity of a carry buffer Conn.Memory counts.
const carrySlack = 16 << 10

// Sizes of the usual carry buffers, which each loop keeps for reuse. Larger ones come from
// bigbuf.
const (
	carrySmall = 1 << 10
	carryLarge = 16 << 10
	carryKept  = 64 // buffers kept per size
)

// bufPool is one loop's free list of carry buffers, which hold unconsumed input between turns.
type bufPool struct{ small, large [][]byte }

// get returns an empty buffer that takes at least n bytes.
func (p *bufPool) get(n int) []byte {
	switch {
	case n <= carrySmall:
		return pop(&p.small, carrySmall)
	case n <= carryLarge:
		return pop(&p.large, carryLarge)
	}
	return bigbuf.Alloc(n)
}

// put takes b back. Nobody may use it any more.
func (p *bufPool) put(b []byte) {
	switch {
	case cap(b) == carrySmall && len(p.small) < carryKept:
		p.small = append(p.small, b[:0])
	case cap(b) == carryLarge && len(p.large) < carryKept:
		p.large = append(p.large, b[:0])
	default:
		bigbuf.Free(b)
	}
}

func pop(list *[][]byte, size int) []byte {
	k := len(*list)
	if k == 0 {
		return make([]byte, 0, size)
	}
	b := (*list)[k-1]
	(*list)[k-1] = nil
	*list = (*list)[:k-1]
	return b
}

const (
	// maxReserveRatio is the most bytes that are reserved per byte received. A length that a client
	// merely announces must not take memory.
	maxReserveRatio = 64
	// usualMax caps the request size, in bytes, that a connection remembers for sizing its next buffer.
	usualMax = 16 << 20
)

// A usual read holds too few requests between these sizes in bytes to repay the system calls of a turn. So a connection
// whose last unfinished request had such a size is read in pieces of mediumMax. With smaller requests, such a piece
// would keep the other connections waiting for too long.
const (
	mediumMin = 2 << 10
	mediumMax = 128 << 10
)

// largeInput is the state of a connection that sends large requests.
type largeInput struct {
	from, to      int         // see Conn.Expect; to is 0 if no value is expected
	block         offheap.Pin // unless zero, the carry buffer is a block of Options.Space
	inReadLimiter bool        // the unfinished request has entered Loop.readLimiter
	lowWater      int         // the socket's low-water mark in bytes, 0 if it has none
	usual         int         // the last carry buffer's length: the next one need not grow step by step
}

// Expect announces that In[from:to], counted as for Want, will be a value that the handler may
// store. If it is large and little precedes it, it is read into a block of Options.Space, which
// offheap.Heap.Clone takes over without a copy. It holds until the next Tick for c, or
// the next call.
func (c *Conn) Expect(from, to int) {
	if to-from >= offheap.PinMin && from <= offheap.HeadMax {
		in := c.largeInput()
		in.from, in.to = from, to
	} else if c.large != nil {
		c.large.to = 0
	}
}

func (c *Conn) largeInput() *largeInput {
	if c.large == nil {
		c.large = &largeInput{}
	}
	return c.large
}

// borrowed reports whether c's carry buffer is a block of Options.Space. A key may own that
// block too, so bytes that were received into it are never overwritten.
func (c *Conn) borrowed() bool { return c.large != nil && c.large.block != offheap.Pin{} }

// reserve makes room for n more bytes at the end of c's carry buffer and returns
// that room, which may be larger. Consumed bytes at the front are dropped.
func (l *Loop) reserve(c *Conn, n int) []byte {
	if c.carryAt > 0 { // never true for a borrowed block; see keep
		c.carry, c.carryAt = append(c.carry[:0], c.carry[c.carryAt:]...), 0
	}
	have := len(c.carry)
	switch {
	case l.borrow(c, n):
	case cap(c.carry) >= have+n:
	case c.borrowed() || cap(c.carry) < bigbuf.Min:
		l.moveCarry(c, l.bufs.get(c.capacityFor(have+n)), c.carry)
	default:
		c.carry = bigbuf.Grow(c.carry, c.capacityFor(have+n))
	}
	return c.carry[have:cap(c.carry)]
}

// capacityFor is the capacity of c's next carry buffer, which has to take n bytes.
func (c *Conn) capacityFor(n int) int {
	likely := c.want
	switch in := c.large; {
	case in == nil || c.want == 0:
	case in.to > 0: // buffer only as much as must arrive before borrow takes a block
		likely = in.to/maxReserveRatio + 1
	default:
		likely = max(likely, in.usual)
	}
	return max(n, 2*c.InputBytes(), min(likely, maxReserveRatio*n))
}

// borrow moves c's input to a block for the expected value, with room for n more bytes, and
// reports whether it did.
func (l *Loop) borrow(c *Conn, n int) bool {
	in := c.large
	if !c.expectsValue() || l.srv.opts.Space == nil || c.borrowed() {
		return false
	}
	receivedEnough := c.InputBytes() >= in.to/maxReserveRatio
	if !receivedEnough {
		return false
	}
	size := in.to
	if c.tls != nil || c.net != nil {
		// Reads through TLS or the net driver cannot stop exactly at the end of the value. Add some slack, because
		// overflowing the block would copy the whole value.
		size += min(in.to/128, bigbuf.Min)
	}
	in.to = 0
	b, pin, ok := l.srv.opts.Space.BorrowFor(in.from, max(size, c.InputBytes()+n))
	if ok {
		l.moveCarry(c, b[:0], c.carry)
		in.block = pin
	}
	return ok
}

// moveCarry makes the empty buffer b c's carry buffer, with a copy of unread in it.
func (l *Loop) moveCarry(c *Conn, b, unread []byte) {
	b = append(b, unread...)
	l.dropCarry(c)
	c.carry = b
}

// received adds k bytes that were written into what reserve returned.
func (c *Conn) received(k int) { c.carry = c.carry[:len(c.carry)+k] }

// offer points c.In at the buffered input, if the handler wants it now, and reports whether c needs a Tick.
func (c *Conn) offer() bool {
	if c.carry == nil || c.is(isPaused|isClosing|isFlushing) {
		return false
	}
	in := c.carry[c.carryAt:]
	if len(in) < c.want {
		return false
	}
	c.endWant()
	c.In = in
	c.state |= inCarry
	return len(in) > 0
}

// endWant cancels Want and Expect, because the handler is about to get its input.
func (c *Conn) endWant() {
	c.want = 0
	if c.large != nil {
		c.large.to = 0
	}
}

// expectsValue reports whether c's input is to go into a block of Options.Space, or lies in one already.
func (c *Conn) expectsValue() bool { return c.large != nil && c.large.to != 0 || c.borrowed() }

// keep ends a turn for c: what the handler left of In stays in the carry buffer.
func (l *Loop) keep(c *Conn) {
	rest := c.In
	c.In = nil
	carried := c.is(inCarry)
	c.state &^= inCarry | isReady
	if c.is(isFlushing | isClosing) {
		rest = nil // c is closing, so drop the remaining input
	}
	if len(rest) == 0 && c.carry == nil {
		return
	}
	consumed := len(c.carry) - len(rest)
	if carried && consumed >= bigbuf.Min/2 {
		c.largeInput().usual = min(len(c.carry), usualMax)
		l.leaveReadLimiter(c)
	}
	switch {
	case len(rest) == 0:
		l.dropCarry(c)
	case !carried, consumed > 0 && c.borrowed(), consumed > bigbuf.Min+4*len(rest):
		l.moveCarry(c, l.bufs.get(len(rest)), rest)
	default:
		c.carryAt = consumed
	}
}

func (l *Loop) dropCarry(c *Conn) {
	if c.borrowed() {
		c.large.block.Release()
	} else {
		l.bufs.put(c.carry)
	}
	c.carry, c.carryAt = nil, 0
}
