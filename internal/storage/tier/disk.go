package tier

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/vfs"
)

// disk wraps the tier's file with a timeout on each operation. A system call on a hung disk cannot be cancelled, so it
// is abandoned instead, together with its buffer.
//
// Timeouts are counted in ticks, and not read from a clock. Otherwise a process that was stopped for a while would
// blame the disk.
type disk struct {
	file        vfs.BlockFile
	timeout     func() time.Duration
	queue       *vfs.ReadQueue
	interrupted chan struct{}
	delay       atomic.Int64 // see Store.DelayReads

	submitting sync.RWMutex // held for reading by the callers of queue.Submit
	stopped    bool         // guarded by submitting

	// abandoned is set if the last call of do timed out, and is closed when that operation ends. The writer's lock
	// guards it.
	abandoned <-chan struct{}

	mu        sync.Mutex
	unsent    []*request  // reads not yet submitted, oldest first
	hasUnsent atomic.Bool // lets submit return without the lock
	sent      [vfs.QueueDepth]*request
	freeSlots []int // unused indexes of sent
	ticks     int64
	watching  bool // the goroutine that counts the ticks is running
}

const tick = 25 * time.Millisecond

// request is one read.
type request struct {
	vfs.AsyncRead
	size  int
	owner requester
	began int64 // in ticks
	slot  int
	ended bool // the owner has been given a result or a timeout
}

// requester gets the result of a request, once. It must not block. Without an error it owns buf, and must pass it to
// freeBuffer.
type requester interface {
	readEnded(buf []byte, err error)
}

func (d *disk) open(file vfs.BlockFile, timeout func() time.Duration) {
	d.file, d.timeout, d.interrupted = file, timeout, make(chan struct{})
	d.queue = vfs.NewReadQueue(file, d.readsEnded)
	for slot := range d.sent {
		d.freeSlots = append(d.freeSlots, slot)
	}
}

// aligned returns the range that has to be read to get the bytes from start to end of a segment.
func (d *disk) aligned(start, end int) (from, size int) {
	alignment := d.file.Alignment()
	from = start &^ (alignment - 1)
	return from, roundUp(end, alignment) - from
}

// read queues a read of an aligned range. It starts with the next call of submit.
func (d *disk) read(off int64, size int, owner requester) {
	r := &request{size: size, owner: owner}
	r.Off, r.Owner = off, r
	d.mu.Lock()
	defer d.mu.Unlock()
	r.began = d.ticks
	d.unsent = append(d.unsent, r)
	d.hasUnsent.Store(true)
	if !d.watching {
		d.watching = true
		go d.watch()
	}
}

// submit starts as many queued reads as the queue depth allows. It does not wait for the disk.
func (d *disk) submit() {
	if !d.hasUnsent.Load() {
		return
	}
	d.mu.Lock()
	n := min(len(d.unsent), len(d.freeSlots))
	reads := make([]*vfs.AsyncRead, n)
	for i, r := range d.unsent[:n] {
		last := len(d.freeSlots) - 1
		r.slot, d.freeSlots = d.freeSlots[last], d.freeSlots[:last]
		r.Buf = allocBuffer(r.size)
		d.sent[r.slot], reads[i] = r, &r.AsyncRead
	}
	d.dropUnsent(n)
	d.mu.Unlock()
	if delay := time.Duration(d.delay.Load()); delay > 0 {
		clock.AfterFunc(clock.Real, delay, func() { d.send(reads) })
	} else {
		d.send(reads)
	}
}

func (d *disk) send(reads []*vfs.AsyncRead) {
	d.submitting.RLock()
	defer d.submitting.RUnlock()
	if !d.stopped { // once stopped, watch fails the reads
		d.queue.Submit(reads)
	}
}

// dropUnsent forgets the oldest n requests that have not been sent.
func (d *disk) dropUnsent(n int) {
	clear(d.unsent[:n])
	if n == len(d.unsent) {
		d.unsent = d.unsent[:0]
	} else {
		d.unsent = d.unsent[n:]
	}
	d.hasUnsent.Store(len(d.unsent) > 0)
}

// readsEnded is the completion callback of the read queue. It passes each result to its owner, and submits more reads.
func (d *disk) readsEnded(reads []*vfs.AsyncRead) {
	for _, read := range reads {
		r := read.Owner.(*request)
		d.mu.Lock()
		d.sent[r.slot], d.freeSlots = nil, append(d.freeSlots, r.slot)
		timedOut := r.ended
		r.ended = true
		d.mu.Unlock()
		if timedOut || r.Err != nil {
			freeBuffer(r.Buf)
			r.Buf = nil
		}
		if !timedOut {
			r.owner.readEnded(r.Buf, r.Err)
		}
	}
	d.submit()
}

// watch fails the reads whose time is up. It returns when no read is left.
func (d *disk) watch() {
	ticker := clock.NewTicker(tick)
	defer ticker.Stop()
	for more := true; more; {
		err := ErrTimeout
		select {
		case <-ticker.C:
		case <-d.interrupted:
			err = vfs.ErrClosed
		}
		var late []*request
		late, more = d.takeLate(err == vfs.ErrClosed)
		for _, r := range late {
			r.owner.readEnded(nil, err)
		}
	}
}

// takeLate counts a tick, and takes the requests that have timed out, or every request if all is set. more reports
// whether any are still pending.
func (d *disk) takeLate(all bool) (late []*request, more bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ticks++
	isLate := func(r *request) bool { return all || time.Duration(d.ticks-r.began)*tick > d.timeout() }
	for _, r := range d.unsent {
		if !isLate(r) {
			break
		}
		late = append(late, r)
	}
	d.dropUnsent(len(late))
	more = len(d.unsent) > 0
	for _, r := range d.sent {
		switch {
		case r == nil || r.ended:
		case isLate(r):
			r.ended = true
			late = append(late, r)
		default:
			more = true
		}
	}
	d.watching = more
	return late, more
}

// do runs one of the writer's disk operations with a timeout. After ErrTimeout the operation may still be using its
// buffer, so the writer must check ready before it continues.
func (d *disk) do(operation func() error) (err error) {
	d.abandoned, err = within(d.timeout(), d.interrupted, operation)
	return err
}

// ready fails while an abandoned operation is running. A write that arrived late could destroy newer entries.
func (d *disk) ready() error {
	select {
	case <-d.interrupted:
		return vfs.ErrClosed
	default:
	}
	if d.abandoned == nil {
		return nil
	}
	select {
	case <-d.abandoned:
		d.abandoned = nil
		return nil
	default:
		return ErrTimeout
	}
}

// within runs an operation on a goroutine of its own, and waits for it until the timeout or the interrupt. If it
// abandons the operation, it returns a channel that is closed when the operation ends.
func within(timeout time.Duration, interrupt <-chan struct{}, operation func() error) (<-chan struct{}, error) {
	var err error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = operation()
	}()
	ticker := clock.NewTicker(tick)
	defer ticker.Stop()
	for waited := time.Duration(0); waited < timeout; waited += tick {
		select {
		case <-ended:
			return nil, err
		case <-interrupt:
			return ended, vfs.ErrClosed
		case <-ticker.C:
		}
	}
	return ended, ErrTimeout
}

func (d *disk) interrupt() {
	d.submitting.Lock()
	defer d.submitting.Unlock()
	if !d.stopped {
		d.stopped = true
		close(d.interrupted)
	}
}

// close waits for outstanding reads and closes the file. Call interrupt first.
func (d *disk) close() error {
	d.queue.Close()
	return d.file.Close()
}

// smallBuffers pools the buffers smaller than bigbuf.Min, indexed by log2 of their size.
var smallBuffers [16]sync.Pool

// allocBuffer returns size bytes that are aligned for a read.
func allocBuffer(size int) []byte {
	class := bits.Len(uint(size - 1))
	if class >= len(smallBuffers) {
		return bigbuf.Alloc(size)[:size]
	}
	if b, ok := smallBuffers[class].Get().(*[]byte); ok {
		return (*b)[:size]
	}
	return vfs.AlignedBuffer(1 << class)[:size]
}

// freeBuffer frees a buffer from allocBuffer. b may be nil.
func freeBuffer(b []byte) {
	switch {
	case cap(b) >= bigbuf.Min:
		bigbuf.Free(b)
	case b != nil:
		smallBuffers[bits.Len(uint(cap(b)-1))].Put(&b)
	}
}
