package tier

import (
	"errors"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/vfs"
)

// Batch is a set of values to read into memory. They stay there until Release, and all Batches that want a value
// meanwhile share one read. So while a finished Batch is held, any other Batch of the same values completes at once.
//
// Only one goroutine at a time may use a Batch.
type Batch struct {
	store *Store
	reads []*read
	bytes int64
	few   [1]*read // initial storage for reads, since most Batches have only one

	// The fields below are guarded by fetcher.mu.
	holders int
	pending int   // number of unfinished reads
	started int64 // total bytes of the reads that this Batch started
	queued  bool
	done    event.Signal
}

// fetcher is the state of all Batches.
type fetcher struct {
	mu        sync.Mutex
	reads     map[uint32]*read // keyed by Handle.ID
	started   int64            // the sum of Batch.started
	waitQueue []*Batch         // Batches waiting for started to drop below Store.ReadMemory
}

// read brings one value into memory.
type read struct {
	store  *Store
	handle Handle

	// The fields in this group are guarded by fetcher.mu.
	holders       int // reference count: the Batches, plus one while I/O is in flight
	started, over bool
	waiting       []*Batch

	// Only the I/O path may use the fields below until the read is over.
	at       resolved // the entry being read
	piece    int
	failures int
	began    clock.Mono
	ended    clock.Mono
	buf      []byte // must be freed with freeBuffer
	value    []byte // a view of buf
	err      error
}

// errorTTL is how long the error of a failed read is also returned to new requests for its value. This ensures that
// callers who waited for the read see its error, however many others keep asking for the value.
const errorTTL = 100 * time.Millisecond

// NewBatch returns an empty Batch, which the caller must release.
func (s *Store) NewBatch() *Batch {
	b := &Batch{store: s, holders: 1}
	b.reads = b.few[:0]
	return b
}

// Add adds the value of a valid handle, and keeps that handle valid until Release. It reads nothing yet.
func (b *Batch) Add(t Handle) {
	s, f := b.store, &b.store.fetcher
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.reads[t.ID]
	if r == nil || r.over && r.err != nil && clock.Real.Mono().Sub(r.ended) > errorTTL {
		s.Retain(t)
		r = &read{store: s, handle: t}
		f.reads[t.ID] = r
	}
	r.holders++
	if !r.over {
		r.waiting = append(r.waiting, b)
		b.pending++
	}
	b.reads = append(b.reads, r)
	b.bytes += int64(t.Length)
}

// Bytes returns the total length of the values.
func (b *Batch) Bytes() int64 { return b.bytes }

// Done reports whether all reads are over, with or without success.
func (b *Batch) Done() bool {
	b.store.fetcher.mu.Lock()
	defer b.store.fetcher.mu.Unlock()
	return b.pending == 0
}

// Value returns the ith value added. b must be Done. The bytes are valid until Release.
func (b *Batch) Value(i int) ([]byte, error) { return b.reads[i].value, b.reads[i].err }

// Failed reports whether any read has failed, once Done.
func (b *Batch) Failed() bool {
	return slices.ContainsFunc(b.reads, func(r *read) bool { return r.err != nil })
}

// Queue queues the reads behind those of other Batches, and returns the event that fires when b is Done. The caller
// adds nothing more, and calls Store.Submit soon.
func (b *Batch) Queue() event.Event {
	f := &b.store.fetcher
	f.mu.Lock()
	defer f.mu.Unlock()
	if b.pending == 0 {
		return event.Event{}
	}
	b.queued = true
	f.waitQueue = append(f.waitQueue, b)
	b.store.advanceQueue()
	return b.done.Next()
}

// Submit hands the queued reads to the disk, without waiting. One call for many reads costs less than one for each.
func (s *Store) Submit() { s.disk.submit() }

// Wait reads the values, and returns when b is Done. It bypasses the wait queue, because its caller may hold resources
// that queued Batches are waiting for.
func (b *Batch) Wait() {
	f := &b.store.fetcher
	f.mu.Lock()
	done, pending := b.done.Next(), b.pending
	b.start()
	f.mu.Unlock()
	if pending > 0 {
		b.store.Submit()
		done.Await()
	}
}

// ReadMemory returns how many bytes the reads may take at present.
func (s *Store) ReadMemory() int64 {
	if s.opt.Affordable == nil {
		return s.Limits().ReadMemory
	}
	return s.opt.Affordable(s.Limits().ReadMemory)
}

// advanceQueue starts queued Batches while there is memory for their values. The caller holds the fetcher's lock.
func (s *Store) advanceQueue() {
	f := &s.fetcher
	n := 0
	for ; n < len(f.waitQueue) && (f.started == 0 || f.started < s.ReadMemory()); n++ {
		f.waitQueue[n].queued = false
		f.waitQueue[n].start()
	}
	f.waitQueue = slices.Delete(f.waitQueue, 0, n)
}

// start starts the reads that no other Batch has started. The caller holds the fetcher's lock.
func (b *Batch) start() {
	now, bytes := clock.Real.Mono(), int64(0)
	for _, r := range b.reads {
		if !r.started {
			r.started, r.began = true, now
			r.holders++
			bytes += int64(r.handle.Length)
			r.readPiece(b.store.locate(r.handle, 0))
		}
	}
	b.started += bytes
	b.store.addStarted(bytes)
}

func (s *Store) addStarted(bytes int64) {
	if bytes != 0 {
		s.fetcher.started += bytes
		s.opt.ReadsGrew(bytes)
	}
}

// Retain adds a reference to b, which takes one more call of Release to drop.
func (b *Batch) Retain() {
	b.store.fetcher.mu.Lock()
	defer b.store.fetcher.mu.Unlock()
	b.holders++
}

// Release drops a reference to b. The last call releases the values, whether or not they have been read.
func (b *Batch) Release() {
	if b.release() {
		b.store.Submit()
	}
}

// release drops a reference to b, and reports whether that may have started queued Batches.
func (b *Batch) release() (advanced bool) {
	s, f := b.store, &b.store.fetcher
	f.mu.Lock()
	defer f.mu.Unlock()
	b.holders--
	invariant.Assert(b.holders >= 0, "tier: a batch is released twice")
	if b.holders > 0 {
		return false
	}
	for _, r := range b.reads {
		r.release()
	}
	b.reads = nil
	if b.queued {
		f.waitQueue = slices.DeleteFunc(f.waitQueue, func(other *Batch) bool { return other == b })
	}
	s.addStarted(-b.started)
	advanced = len(f.waitQueue) > 0
	s.advanceQueue()
	return advanced
}

// release drops a reference to r, and frees its buffer with the last one. The caller holds the fetcher's lock.
func (r *read) release() {
	r.holders--
	if r.holders > 0 {
		return
	}
	if f := &r.store.fetcher; f.reads[r.handle.ID] == r {
		delete(f.reads, r.handle.ID)
	}
	freeBuffer(r.buf)
	r.buf, r.value = nil, nil
	r.store.Release(r.handle)
}

func (r *read) readPiece(at resolved) {
	r.at = at
	offset := at.location.offset()
	from, size := r.store.disk.aligned(offset, offset+headerSize+int(at.piece.Length))
	r.store.disk.read(r.store.fileOffset(at.location.segment(), from), size, r)
}

// readEnded implements requester.
func (r *read) readEnded(buf []byte, err error) {
	s := r.store
	if err != nil {
		r.retry(err)
		return
	}
	data, sound := verifyEntry(buf[r.at.location.offset()%s.disk.file.Alignment():], r.at.generation, r.at.piece)
	switch {
	case !sound:
		freeBuffer(buf)
		r.retry(ErrDamaged)
	case len(data) == int(r.handle.Length):
		r.buf, r.value = buf, data
		r.finish(nil)
	default:
		r.addPiece(data)
		freeBuffer(buf)
	}
}

// addPiece appends a piece of a long value, and then reads the next piece or finishes the read.
func (r *read) addPiece(data []byte) {
	if r.buf == nil {
		r.buf = allocBuffer(int(r.handle.Length))
		r.value = r.buf[:0]
	}
	r.value = append(r.value, data...)
	r.piece++
	if r.piece == r.store.countPieces(r.handle) {
		r.finish(nil)
	} else {
		r.readPiece(r.store.locate(r.handle, r.piece))
	}
}

// retry handles a failed read of an entry. It retries once, unless the error is final. Failures of an entry that
// cleaning has moved meanwhile do not count against that limit.
func (r *read) retry(err error) {
	now := r.store.locate(r.handle, r.piece)
	if now == r.at {
		r.failures++
	}
	if errors.Is(err, ErrTimeout) {
		r.store.failQueue(err)
	}
	if r.failures > 1 || isFinal(err) {
		r.finish(err)
	} else {
		r.readPiece(now)
	}
}

// failQueue fails all queued Batches. Each would otherwise wait for the timeouts of all the Batches ahead of it.
func (s *Store) failQueue(err error) {
	f := &s.fetcher
	var failed []*read
	f.mu.Lock()
	for _, b := range f.waitQueue {
		b.queued = false
		for _, r := range b.reads {
			if !r.started {
				r.started = true
				r.holders++
				failed = append(failed, r)
			}
		}
	}
	f.waitQueue = nil
	f.mu.Unlock()
	for _, r := range failed {
		r.finish(err)
	}
}

// isFinal reports whether a failed read is not worth retrying, because it timed out or the file is closed.
func isFinal(err error) bool { return errors.Is(err, ErrTimeout) || errors.Is(err, vfs.ErrClosed) }

func (r *read) finish(err error) {
	s := r.store
	r.err, r.ended = err, clock.Real.Mono()
	if err == nil {
		s.Stats.Reads.Add(1)
		s.opt.ReadTook(r.ended.Sub(r.began))
	} else {
		r.value = nil
		s.Stats.Errors.Add(1)
	}
	if IsLoss(err) {
		s.lost.Store(true)
	}

	s.fetcher.mu.Lock()
	complete := r.waiting[:0]
	for _, b := range r.waiting {
		b.pending--
		if b.pending == 0 {
			complete = append(complete, b)
		}
	}
	r.over, r.waiting = true, nil
	r.release()
	s.fetcher.mu.Unlock()
	for _, b := range complete {
		b.done.Fire()
	}
}
