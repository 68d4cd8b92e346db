package memory

// This file has what other packages ask of a Limiter, so that none of them calculates with its sizes.

// Fits reports whether size more bytes stay within the limit. It is always true if no limit is enforced. Like
// reclaim, it may collect garbage.
func (l *Limiter) Fits(size int64) bool { return !l.enforced.Load() || size <= l.Available(size) }

// FitsPiece is Fits for a piece of that size and a copy of it.
func (l *Limiter) FitsPiece(size int64) bool { return l.Fits(2 * size) }

// HoldsPiece reports whether the limit has room for a piece of that size and its copies if there is no other data.
func (l *Limiter) HoldsPiece(size int64) bool {
	return l.Limit() == 0 || size <= capacityOf(l.Limit(), size)
}

// NoRoom reports whether the limit allows no more data. Data that is itself the cause stops half a reserve early,
// because loading it again takes a little more memory. data returns its size.
func (l *Limiter) NoRoom(data func() int64) bool {
	if !l.Short() {
		return false
	}
	var margin int64
	if data() > l.capacity() {
		margin = l.Reserve() / 2
	}
	return l.Room() < margin && l.reclaim(margin) < margin
}

// FitsLoad reports whether a load may have size more bytes. A running server stops growing when its memory is
// exhausted. A load may take half a reserve more, so that whatever has run can be loaded again.
func (l *Limiter) FitsLoad(size int64) bool {
	if !l.enforced.Load() {
		return true
	}
	l.Poll()
	if size > 0 { // Poll only keeps the room fresh enough for small steps
		l.Refresh()
	}
	// Garbage is collected as soon as memory is short, since the load reads ahead without asking.
	wanted := size + l.Reserve()
	return wanted <= l.Room() || size-l.Reserve()/2 <= l.reclaim(wanted)
}

// Surplus returns how much the process can grow before memory is short, once unused memory has been released.
func (l *Limiter) Surplus() int64 { return l.reclaim(l.Reserve()) - l.Reserve() }

// FitsFile reports whether a file whose pages count against the limit may grow by size bytes.
//
// A snapshot or the like stops well before memory is short, so that no client and no key pays for it. A log has to go
// on for as long as writes do, and stops only when memory is exhausted.
func (l *Limiter) FitsFile(size int64, isLog bool) bool {
	if !isLog {
		size += 2 * l.Reserve()
	}
	l.Poll()
	return l.Limit() == 0 || size <= l.Room() || size <= l.reclaim(size)
}

// FitsRequest reports whether a request of size bytes, of which some have arrived, may be completed.
func (l *Limiter) FitsRequest(size, arrived int) bool {
	if l.Room() < -l.Reserve()/2 { // many requests can arrive faster than the governor closes their clients
		return arrived == 0
	}
	return !l.Matters(int64(size)) || l.Fits(int64(size-arrived))
}

// ExhaustedWithout reports whether memory would be exhausted even without a buffer of size bytes.
func (l *Limiter) ExhaustedWithout(size int) bool { return l.Exhausted() && l.Room() < -int64(size) }

// ExhaustedBy reports whether memory is exhausted, and data of that size is itself too much.
func (l *Limiter) ExhaustedBy(data int64) bool { return l.Exhausted() && data > l.capacity() }

// Matters reports whether a buffer or a queue of that size can be to blame for a shortage.
func (l *Limiter) Matters(size int64) bool { return size > l.negligible() }

// Step returns by how much a buffer may grow before its owner asks again, or 0 if no limit is enforced.
func (l *Limiter) Step() int64 { return negligibleOf(l.Limit()) }

// CopiesAllowed returns how many bytes of old values one write may copy for a snapshot, and how many more it may hand
// over before it waits. A command gets a part of the room, so that it seldom waits for the disk. A replay may need all
// the room that its first run had.
func (l *Limiter) CopiesAllowed(c Caller) (allowed, step int64) {
	l.Poll()
	part := max(l.Room(), 0) / SharedDivisor
	if c.Replays() {
		return min(part, l.negligible()), part
	}
	return part, part
}

// Batch returns how many of the wanted bytes work that can go in batches may hold at a time, as of the last
// measurement. While memory is short, twice that is still negligible.
func (l *Limiter) Batch(wanted int64) int64 {
	return min(wanted, max((l.Room()-l.Reserve())/SharedDivisor, l.negligible()/2))
}

// Spare is like Available, as of the last measurement.
func (l *Limiter) Spare() int64 { return l.Room() - l.negligible() }

// HeapGrowth measures how far Go's heap may grow before it makes memory short.
func (l *Limiter) HeapGrowth() int64 { return l.Refresh() - l.Reserve() - l.negligible() }

// WorthCollecting reports whether a garbage collection of a heap of that size can help to find the missing bytes.
func (l *Limiter) WorthCollecting(heap, missing int64) bool {
	return missing > 0 && missing < heap+2*l.Reserve()
}

// LimitFor returns the lowest limit that holds that much data, and at least what the present limit does.
func (l *Limiter) LimitFor(data int64, errorOfEstimate float64) int64 {
	return limitFor(int64(errorOfEstimate * float64(max(data, l.capacity()))))
}
