package rdb

import (
	"errors"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/invariant"
)

// workerPool loads the keys of a file on several goroutines. The reading goroutine only finds the record boundaries
// (Skip), and hands batches of whole records, with their expiries and other metadata, to a free worker. If all workers
// are busy, it loads the batch itself. It also loads records other than keys, and keys too big for the buffer. So
// several sinks get a database's keys concurrently and in no order, while everything else stays in file order. A worker
// that would block on a key's lock loads the rest of its batch first.
//
// Records whose boundaries cannot be found are also left to the reading goroutine. So the sequential code reports the
// damage, with the same offset as without workers.
type workerPool struct {
	runs        chan *run // batches waiting for a worker
	spare       chan *run
	workers     []*worker
	done        sync.WaitGroup
	own         *worker      // the reading goroutine's own worker
	scan        Reader       // looks for the ends of records
	scannedUpTo int64        // scan found no complete record before this offset
	limit       atomic.Int64 // file offset of err, or noLimit

	mu  sync.Mutex
	err error // the workers' error with the lowest offset
}

// run is a part of the file that consists of whole records of keys.
type run struct {
	data    []byte
	records []span
	offset  int64 // file offset of data[0]
	db      int
}

// span holds the offsets of a record and of its key within run.data.
type span struct{ start, key int32 }

// end is where record i of r ends.
func (r *run) end(i int) int {
	if i+1 < len(r.records) {
		return int(r.records[i+1].start)
	}
	return len(r.data)
}

// worker loads batches of records into one sink.
type worker struct {
	loader
	sink  SharedSink
	later []int // indexes of the records to retry after ErrBusy
}

// keysAhead is the prefetch distance for SharedSink.KeyAhead, in keys.
const keysAhead = 12

// retries is how many times a worker retries keys that returned ErrBusy before it blocks on their locks.
const retries = 3

// noLimit is the value of workerPool.limit while no error has occurred.
const noLimit = int64(1) << 62

// runsAhead is how many runs may wait for each worker.
const runsAhead = 2

// newWorkerPool starts a worker for each of l's helpers. The caller calls end.
func newWorkerPool(l *loader) *workerPool {
	n := len(l.o.Helpers)
	c := &workerPool{runs: make(chan *run, runsAhead*n), spare: make(chan *run, (runsAhead+1)*n+1)}
	c.limit.Store(noLimit)
	c.scan.SameFile(l.r)
	c.own = newWorker(l, l.sink.(SharedSink))
	for _, sink := range l.o.Helpers {
		w := newWorker(l, sink)
		c.workers = append(c.workers, w)
		c.done.Go(func() {
			for r := range c.runs {
				c.work(w, r)
			}
		})
	}
	for range cap(c.spare) {
		c.spare <- &run{}
	}
	return c
}

func newWorker(l *loader, sink SharedSink) *worker {
	r := &Reader{}
	r.SameFile(l.r)
	return &worker{sink: sink, loader: loader{
		r: r, o: l.o, sink: sink, file: l.file, emptyLogged: l.emptyLogged,
	}}
}

// work loads r, unless the file is known to be damaged in front of it.
func (c *workerPool) work(w *worker, r *run) {
	if r.offset < c.limit.Load() {
		if err := w.load(r); err != nil {
			c.fail(w.start, err)
		}
	}
	c.spare <- r
}

func (w *worker) load(r *run) error {
	w.start = r.offset
	if w.db != r.db {
		if err := w.sink.SelectDB(r.db); err != nil {
			return err
		}
		w.db = r.db
	}
	w.r.Reset(r.data)
	w.r.base = r.offset
	w.deliver, w.later = w.sink.TryKey, w.later[:0]
	for i := range r.records {
		w.announce(r, i+keysAhead)
		if err := w.try(r, i); err != nil {
			return err
		}
	}
	for range retries {
		again := w.later
		w.later = w.later[:0]
		for _, i := range again {
			if err := w.try(r, i); err != nil {
				return err
			}
		}
	}
	w.deliver = w.sink.Key
	for _, i := range w.later {
		if err := w.key(r, i); err != nil {
			return err
		}
	}
	return nil
}

// try loads record i of r, or adds it to w.later if its lock is busy.
func (w *worker) try(r *run, i int) error {
	err := w.key(r, i)
	if err == ErrBusy {
		w.later = append(w.later, i)
		return nil
	}
	return err
}

// key loads record i of r.
func (w *worker) key(r *run, i int) error {
	w.r.pos, w.meta = int(r.records[i].start), NoMeta
	for end := r.end(i); w.r.pos < end; {
		if err := w.record(); err != nil {
			return err
		}
	}
	return nil
}

// announce lets the sink prefetch for the key of record i of r, if that key is stored as a short raw string.
func (w *worker) announce(r *run, i int) {
	if i >= len(r.records) {
		return
	}
	p := r.data[r.records[i].key:]
	if n := int(p[0]); n < len14 {
		w.sink.KeyAhead(p[1 : 1+n])
	}
}

// fail records an error at an offset. The lowest offset wins, so the result does not depend on timing.
func (c *workerPool) fail(offset int64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if offset < c.limit.Load() {
		c.err = err
		c.limit.Store(offset)
	}
}

// share hands out the records of keys that are complete in l's buffer. It stops at an incomplete
// record, or at one that the workers cannot load.
func (c *workerPool) share(l *loader) error {
	if l.meta != NoMeta || l.r.Offset() < c.scannedUpTo { // the next record began earlier, or was already scanned
		return nil
	}
	view := l.r.buffered()
	r := <-c.spare
	n := c.wholeKeys(l, view, r)
	if n == 0 {
		c.scannedUpTo = l.r.Offset() + int64(c.scan.pos)
		c.spare <- r
		return nil
	}
	r.data, r.offset, r.db = append(r.data[:0], view[:n]...), l.r.Offset(), l.db
	l.r.pos += n
	select {
	case c.runs <- r:
	default:
		c.own.db = l.db // the main sink already has this database selected
		c.work(c.own, r)
	}
	if c.limit.Load() != noLimit {
		return errStopped
	}
	return nil
}

// errStopped ends the reading of a file in which a worker has found damage.
var errStopped = errors.New("damage was found earlier in the file")

// wholeKeys returns how many bytes at the start of p are whole records of keys,
// and notes in r where they are.
func (c *workerPool) wholeKeys(l *loader, p []byte, r *run) (n int) {
	r.records = r.records[:0]
	c.scan.Reset(p)
	c.scan.skimming = true // the worker that decompresses a string finds its damage
	for {
		code, err := c.scan.Byte()
		if err != nil {
			return n
		}
		if size := attributes[code]; size != nil {
			if size(&c.scan) != nil {
				return n
			}
			continue
		}
		typ, known := TypeOf(code, l.file.Version)
		if !known || l.handler(code) != nil {
			return n
		}
		key := c.scan.pos
		if err := c.scan.SkipString(); err != nil {
			return n
		}
		if err := Skip(&c.scan, typ); err != nil && err != ErrEmptyKey {
			return n
		}
		// The stream's producer records may follow beyond the buffer.
		if typ == TypeStream3 && len(c.scan.buffered()) < len(producersAux) {
			return n
		}
		r.records = append(r.records, span{start: int32(n), key: int32(key)})
		n = c.scan.pos
	}
}

// attributes holds the functions that skip the metadata opcodes that may precede a key.
var attributes = [256]func(*Reader) error{
	OpExpireMs: fixed(8),
	OpExpire:   fixed(4),
	OpIdle:     skipLen,
	OpFreq:     fixed(1),
}

// end waits for the workers and adds their counts to l's. It returns the error that a sequential load would have hit
// first. err is the reading goroutine's own error.
func (c *workerPool) end(l *loader, err error) error {
	close(c.runs)
	c.done.Wait()
	for _, w := range append(c.workers, c.own) {
		l.stats.add(&w.stats)
	}
	invariant.Assert(c.err != nil || err != errStopped, "rdb: stopped without an error")
	if c.err != nil {
		return c.err
	}
	return err
}

func (s *LoadStats) add(o *LoadStats) {
	s.Loaded += o.Loaded
	s.Expired += o.Expired
	s.Empty += o.Empty
	s.ExpiredFields += o.ExpiredFields
	s.ModuleKeys += o.ModuleKeys
	s.ModuleData += o.ModuleData
}
