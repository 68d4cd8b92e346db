package follow

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/report"
)

const (
	// queueLimit is how many bytes of compressed segments may wait for the store before the archiver disconnects.
	queueLimit = 64 << 20
	// uploadOverhead is about how many bytes a segment takes beside its file, which also limits their number.
	uploadOverhead = 4096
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

func (u upload) size() int64 { return int64(len(u.file)) + uploadOverhead }

// queue stores segments in their order, so that a crash leaves no hole. It repeats each until the store has it, and
// keeps the shard's head up to date.
type queue struct {
	*Archiver
	waiting chan upload // has room for more than queueLimit allows
	bytes   atomic.Int64
	cancel  context.CancelFunc
	done    chan struct{}

	mu   sync.Mutex
	head archive.Head // what the store has confirmed
}

// startQueue returns the queue for a stream that the store has up to head.
func startQueue(a *Archiver, head archive.Head) *queue {
	ctx, cancel := context.WithCancel(context.Background())
	q := &queue{Archiver: a, head: head, cancel: cancel, done: make(chan struct{})}
	q.waiting = make(chan upload, 2*queueLimit/uploadOverhead)
	go func() {
		defer close(q.done)
		for u := range q.waiting {
			if !q.store(ctx, u) {
				return
			}
			q.bytes.Add(-u.size())
		}
	}()
	return q
}

func (q *queue) add(u upload) {
	q.bytes.Add(u.size())
	q.waiting <- u
}

func (q *queue) stored() archive.Head {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.head
}

// close waits until all segments are stored, for at most timeout.
func (q *queue) close(timeout time.Duration) error {
	close(q.waiting)
	defer q.cancel()
	defer clock.AfterFunc(clock.Real, timeout, q.cancel)()
	<-q.done
	if q.bytes.Load() > 0 {
		return fmt.Errorf("could not store the writes from %v on", q.head.End)
	}
	return nil
}

// store uploads u, retrying until it succeeds. It returns false if ctx ends first.
func (q *queue) store(ctx context.Context, u upload) bool {
	// A frozen store gives no error for minutes.
	var hasWarned atomic.Bool
	stopTimer := clock.AfterFunc(clock.Real, slowUpload, func() {
		hasWarned.Store(true)
		q.Out.Warn("the store has not taken a segment for %v; the writes from %v on are not archived yet",
			slowUpload, u.segment.Start)
	})
	defer stopTimer()

	var reminder report.Reminder
	for err := q.put(ctx, u); err != nil; err = q.put(ctx, u) {
		hasWarned.Store(true)
		reminder.Warn(q.Out, "cannot store a segment, trying again until it works: %v", err)
		q.markLost(ctx)
		if !clock.SleepContext(ctx, retryDelay) {
			return false
		}
	}
	if hasWarned.Load() {
		q.Out.Say("The store takes segments again.")
	}
	return true
}

func (q *queue) put(ctx context.Context, u upload) error {
	if err := u.stream.Put(ctx, u.segment, u.file); err != nil {
		return err
	}
	head := archive.Head{End: u.segment.End, Time: cmp.Or(u.segment.Last, q.stored().Time)}
	if err := q.Store.PutHead(ctx, q.Name, q.Shard, head); err != nil {
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.head = head
	return nil
}

// markLost notes in the shard's head that its archive has stalled. No segment may be stored meanwhile. After a failure,
// the next call tries again.
func (q *queue) markLost(ctx context.Context) {
	if q.stored().LostAt != 0 {
		return
	}
	now := q.Out.Clock.Wall().Time().UnixMilli()
	head, err := q.Store.ReadHead(ctx, q.Name, q.Shard) // it may be ahead of a store that has lost segments
	if head != nil && head.LostAt == 0 {
		head.LostAt = now
		err = q.Store.PutHead(ctx, q.Name, q.Shard, *head)
	}
	if err == nil {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.head.LostAt = now
	}
}
