package vfs

import "sync"

// AsyncRead is one read of a ReadQueue. The queue owns it from Submit until it reports its end.
type AsyncRead struct {
	Buf   []byte // to be filled completely
	Off   int64
	Err   error // the result
	Owner any   // for the caller
}

// QueueDepth is how many reads a ReadQueue may have at a time.
const QueueDepth = 256

// ReadQueue reads a BlockFile for callers that must not wait, such as event loops. It is safe for concurrent use.
//
// The portable way is a pool of goroutines that call ReadAt. But each such read puts a thread to sleep and wakes it
// again, which costs more than the read itself. So on Linux the kernel gets whole batches (aio_linux.go), and the pool
// takes only what the kernel cannot start at once.
type ReadQueue struct {
	file   BlockFile
	ended  func(reads []*AsyncRead)
	kernel kernelQueue // may be nil

	blocking chan *AsyncRead // reads waiting for a pool goroutine
	running  sync.WaitGroup

	mu      sync.Mutex
	workers int // number of goroutines in the pool
	busy    int // reads that the pool has not finished
}

// kernelQueue is the asynchronous I/O of the operating system. It passes to ReadQueue.readBlocking what it cannot do.
type kernelQueue interface {
	submit(reads []*AsyncRead)
	close()
}

// maxReadWorkers is the size of the pool. An SSD needs some dozen reads at a time to reach its full speed.
const maxReadWorkers = 64

// NewReadQueue returns a queue for f, which the caller must close before f. The queue's goroutines call ended for the
// reads that are over. ended must neither block nor keep the slice.
func NewReadQueue(f BlockFile, ended func(reads []*AsyncRead)) *ReadQueue {
	q := &ReadQueue{file: f, ended: ended, blocking: make(chan *AsyncRead, QueueDepth)}
	q.kernel = newKernelQueue(q)
	return q
}

// Submit starts reads, and does not wait for the disk. The caller keeps within QueueDepth.
func (q *ReadQueue) Submit(reads []*AsyncRead) {
	if q.kernel != nil {
		q.kernel.submit(reads)
		return
	}
	for _, r := range reads {
		q.readBlocking(r)
	}
}

// readBlocking leaves r to the pool, which grows as needed.
func (q *ReadQueue) readBlocking(r *AsyncRead) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.busy++
	if q.workers < min(q.busy, maxReadWorkers) {
		q.workers++
		q.running.Go(q.work)
	}
	q.blocking <- r
}

func (q *ReadQueue) work() {
	one := make([]*AsyncRead, 1)
	for r := range q.blocking {
		_, r.Err = q.file.ReadAt(r.Buf, r.Off)
		q.mu.Lock()
		q.busy--
		q.mu.Unlock()
		one[0] = r
		q.ended(one)
	}
}

// Close waits for the reads that the disk is working on. No call of Submit may run or follow.
func (q *ReadQueue) Close() {
	if q.kernel != nil {
		q.kernel.close()
	}
	close(q.blocking)
	q.running.Wait()
}
