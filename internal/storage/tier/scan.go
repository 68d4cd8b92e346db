package tier

import (
	"cmp"
	"slices"

	"sigrun/internal/sys/bigbuf"
)

// Scan reads many values in file order. Neighbouring values share one large read, which is much cheaper than reading
// each separately. A Scan keeps few reads in flight, so it barely delays clients' reads.
//
// Only one goroutine at a time may use it.
type Scan struct {
	store  *Store
	all    []scanEntry
	unread []scanEntry // entries whose read has not started; a suffix of the all field
	spans  []*span     // reads in flight, in file order
	bytes  int         // total size of spans
}

type scanEntry struct {
	location location
	handle   Handle
	tag      uint64
}

// ScanMemory is how many bytes a Scan takes for each value.
const ScanMemory = 24

// span is one read for several entries of a segment.
type span struct {
	entries    []scanEntry
	generation uint32
	from, size int // byte range within the segment
	ended      chan struct{}
	buf        []byte
	err        error
}

const (
	maxSpanSize = 256 << 10
	maxSpanGap  = 8 << 10 // an SSD reads this many unneeded bytes in the time of one more request

	maxSpans     = 32
	maxSpanBytes = 2 << 20 // limit on the total size of the spans in flight
)

// NewScan returns a Scan for up to n values, which the caller must close.
func (s *Store) NewScan(n int) *Scan {
	return &Scan{store: s, all: bigbuf.Array[scanEntry](nil, n)[:0]}
}

// Add adds a value before the first call of Next. Its handle has to stay valid until Next has yielded the tag.
func (sc *Scan) Add(t Handle, tag uint64) {
	sc.all = sc.all[:len(sc.all)+1]
	sc.all[len(sc.all)-1] = scanEntry{handle: t, tag: tag}
}

// Part says in which of n equal parts of the file a value begins, from 0 on. A caller with too many values for one
// Scan can take one part at a time.
func (s *Store) Part(t Handle, n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.table.location(t.ID).segment() * n / len(s.segments)
}

// Next waits for the next few values and yields them, until yield returns false. It reports whether the scan can go
// on. value is valid during the call of yield.
func (sc *Scan) Next(yield func(tag uint64, value []byte, err error) bool) (more bool) {
	if sc.unread == nil {
		sc.sort()
	}
	sc.readAhead()
	if len(sc.spans) == 0 {
		return false
	}
	next := sc.spans[0]
	sc.spans, sc.bytes = sc.spans[1:], sc.bytes-next.size
	return sc.deliver(next, yield)
}

// Close frees the memory of sc. It does not wait for the disk.
func (sc *Scan) Close() {
	bigbuf.FreeArray(sc.all)
	for _, sp := range sc.spans {
		go func() {
			<-sp.ended
			freeBuffer(sp.buf)
		}()
	}
}

func (sc *Scan) sort() {
	const perLock = 256
	for some := range slices.Chunk(sc.all, perLock) {
		sc.store.mu.Lock()
		for i := range some {
			some[i].location = sc.store.table.location(some[i].handle.ID)
		}
		sc.store.mu.Unlock()
	}
	slices.SortFunc(sc.all, func(a, b scanEntry) int { return cmp.Compare(a.location, b.location) })
	sc.unread = sc.all
}

func (sc *Scan) readAhead() {
	s := sc.store
	for len(sc.unread) > 0 && len(sc.spans) < maxSpans && sc.bytes < maxSpanBytes {
		sp := sc.nextSpan()
		sc.spans, sc.bytes = append(sc.spans, sp), sc.bytes+sp.size
		s.disk.read(s.fileOffset(sp.entries[0].location.segment(), sp.from), sp.size, sp)
	}
	s.disk.submit()
}

func (sc *Scan) nextSpan() *span {
	s, first := sc.store, sc.unread[0].location
	n, end := 0, first.offset()
	for _, e := range sc.unread {
		entryEnd := e.location.offset() + headerSize + min(int(e.handle.Length), s.maxPiece)
		near := e.location.segment() == first.segment() && e.location.offset()-end <= maxSpanGap
		if n > 0 && (!near || entryEnd-first.offset() > maxSpanSize) {
			break
		}
		n, end = n+1, max(end, entryEnd)
	}
	sp := &span{entries: sc.unread[:n], ended: make(chan struct{})}
	sc.unread = sc.unread[n:]
	sp.from, sp.size = s.disk.aligned(first.offset(), end)
	s.mu.Lock()
	defer s.mu.Unlock()
	sp.generation = s.segments[first.segment()].generation
	return sp
}

// readEnded implements requester.
func (sp *span) readEnded(buf []byte, err error) {
	sp.buf, sp.err = buf, err
	close(sp.ended)
}

func (sc *Scan) deliver(sp *span, yield func(tag uint64, value []byte, err error) bool) (more bool) {
	<-sp.ended
	defer freeBuffer(sp.buf)
	for _, e := range sp.entries {
		var value []byte
		whole := sp.err == nil && sc.store.countPieces(e.handle) == 1
		if whole {
			value, whole = verifyEntry(sp.buf[e.location.offset()-sp.from:], sp.generation, e.handle)
		}
		switch {
		case whole:
			more = yield(e.tag, value, nil)
		case isFinal(sp.err):
			sc.store.Stats.Errors.Add(1)
			more = yield(e.tag, nil, sp.err)
		default: // the value has more pieces, has been moved, or is damaged
			more = sc.deliverAlone(e, yield)
		}
		if !more {
			return false
		}
	}
	return true
}

func (sc *Scan) deliverAlone(e scanEntry, yield func(tag uint64, value []byte, err error) bool) (more bool) {
	b := sc.store.NewBatch()
	defer b.Release()
	b.Add(e.handle)
	b.Wait()
	value, err := b.Value(0)
	return yield(e.tag, value, err)
}
