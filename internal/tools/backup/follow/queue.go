package follow

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/report"
)

const (
	// queueLimit is how many bytes of compressed segments may wait for the store before the archiver disconnects.
	queueLimit = 64 << 20
	// uploadOverhead is about how many bytes a segment takes beside its file.
	uploadOverhead = 512
	retryDelay     = time.Second
	// slowUpload is how long the store may take for a segment before the user is warned.
	slowUpload = 10 * time.Second
)

// upload is a segment on its way to the store.
type upload struct {
	stream  *archive.Stream
	segment *archive.Segment
	file    []byte
}

func (u upload) size() int { return len(u.file) + uploadOverhead }

// queue stores segments in their order, so that a crash leaves no hole. It repeats each until the store has it.
type queue struct {
	out    report.Printer
	added  event.Wakeup
	cancel context.CancelFunc
	done   chan struct{}

	mu      sync.Mutex
	waiting []upload
	bytes   int
	closed  bool
	// These are the end and the last timestamp of the segments that the store has confirmed.
	storedOffset, storedTime int64
}

// startQueue returns the queue for a stream that the store has up to an offset.
func startQueue(out report.Printer, storedOffset int64) *queue {
	ctx, cancel := context.WithCancel(context.Background())
	q := &queue{out: out, added: event.NewWakeup(), cancel: cancel, done: make(chan struct{})}
	q.storedOffset = storedOffset
	go q.run(ctx)
	return q
}

func (q *queue) add(u upload) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, u)
	q.bytes += u.size()
	q.added.Raise()
}

// size returns the number of bytes waiting to be uploaded.
func (q *queue) size() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes
}

func (q *queue) stored() (offset, lastTimestamp int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.storedOffset, q.storedTime
}

// close waits until all segments are stored, for at most timeout.
func (q *queue) close(timeout time.Duration) error {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.added.Raise()
	defer q.cancel()
	defer clock.AfterFunc(clock.Real, timeout, q.cancel)()
	<-q.done
	if len(q.waiting) > 0 {
		return fmt.Errorf("could not store the writes from %v on", q.waiting[0].segment.Start)
	}
	return nil
}

func (q *queue) run(ctx context.Context) {
	defer close(q.done)
	for {
		u, closed := q.first()
		if u.segment == nil {
			if closed || !q.added.Wait(ctx) {
				return
			}
			continue
		}
		if !q.store(ctx, u) {
			return
		}
		q.removeFirst()
	}
}

// first returns the oldest upload, which is zero if there is none.
func (q *queue) first() (u upload, closed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) > 0 {
		u = q.waiting[0]
	}
	return u, q.closed
}

func (q *queue) removeFirst() {
	q.mu.Lock()
	defer q.mu.Unlock()
	segment := q.waiting[0].segment
	q.storedOffset, q.storedTime = segment.End.Offset, cmp.Or(segment.Last, q.storedTime)
	q.bytes -= q.waiting[0].size()
	q.waiting[0] = upload{}
	q.waiting = q.waiting[1:]
}

// store uploads u, retrying until it succeeds. It returns false if ctx ends first.
func (q *queue) store(ctx context.Context, u upload) bool {
	// A frozen store gives no error for minutes.
	var hasWarned atomic.Bool
	stopTimer := clock.AfterFunc(clock.Real, slowUpload, func() {
		hasWarned.Store(true)
		q.out.Warn("the store has not taken a segment for %v; the writes from %v on are not archived yet",
			slowUpload, u.segment.Start)
	})
	defer stopTimer()

	var reminder report.Reminder
	for {
		err := u.stream.Put(ctx, u.segment, u.file)
		if err == nil {
			break
		}
		hasWarned.Store(true)
		reminder.Warn(q.out, "cannot store a segment, trying again until it works: %v", err)
		if !clock.SleepContext(ctx, retryDelay) {
			return false
		}
	}
	if hasWarned.Load() {
		q.out.Say("The store takes segments again.")
	}
	return true
}
