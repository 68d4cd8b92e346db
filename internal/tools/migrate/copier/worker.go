package copier

import (
	"context"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/replstream"
)

const (
	// refreshPeriod is the shortest time between two refreshes of all stale keys.
	refreshPeriod = 20 * time.Millisecond
	// pingPeriod is how often a worker checks its connections, which also keeps the servers from closing them.
	pingPeriod = time.Second
)

// position is a place in a source's replication stream. Its ID is empty if the worker has to start over.
type position = replstream.Position

// worker copies the keys of one source. While the copier runs, only the worker's goroutine may use its fields.
type worker struct {
	*Copier

	// These outlast a failure.
	position   position // after the last effect that has been handled
	reached    position // after the latest write that the targets may have
	hasWritten bool     // the targets may have keys of this source
	loaded     int64    // this worker's part of Stats.Keys
	stale      keySet   // the keys whose value on the target may be wrong
	// ahead has the keys that have been refreshed with a value from after position, with the offset of that value.
	ahead    map[dbKey]int64
	aheadEnd int64 // the highest offset in ahead

	source   *deployment.Primary
	conn     *remote.Conn // to the source
	targets  []*target
	feed     feed
	batches  chan batch
	requests chan request
	isHeld   bool // see Hold
}

type dbKey struct {
	db  int
	key string
}

// request is work that another goroutine wants from a worker.
type request struct {
	run    func(context.Context) error
	result chan error // has room for the result
}

// connect gives the worker its servers. The connections open on their first use.
func (w *worker) connect(source *deployment.Primary, targets []*deployment.Primary) {
	w.source, w.isHeld = source, false
	w.reached = position{ID: source.Info["master_replid"], Offset: source.Info.Offset()}
	w.conn = source.Clone()
	w.requests = make(chan request)
	w.targets = nil
	for _, primary := range targets {
		if primary.Slots.Overlaps(source.Slots) {
			w.targets = append(w.targets, newTarget(w, primary))
		}
	}
}

// ask has the worker call run, and returns the channel for the result. That stays empty if the copier stops first.
func (w *worker) ask(run func(context.Context) error) <-chan error {
	r := request{run, make(chan error, 1)}
	requests, stopped := w.requests, w.ctx.Done()
	go func() { // the worker may be busy with its snapshot for a long time
		select {
		case requests <- r:
		case <-stopped:
		}
	}()
	return r.result
}

// run copies until it fails or ctx ends. The caller must then end ctx.
func (w *worker) run(ctx context.Context) error {
	defer w.disconnect()
	if err := w.open(ctx); err != nil {
		return err
	}
	w.batches = make(chan batch, queuedBatches)
	w.running.Go(func() { w.stop(readBatches(ctx, w.feed, w.batches)) })

	refresh, ping := clock.NewTimer(refreshPeriod), clock.NewTicker(pingPeriod)
	defer refresh.Stop()
	defer ping.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			err = context.Cause(ctx)
		case b := <-w.batches:
			err = w.apply(ctx, b)
		case r := <-w.requests:
			err = r.run(ctx)
			r.result <- err
		case <-ping.C:
			err = w.ping(ctx)
		case <-refresh.C:
			began := clock.Real.Mono()
			err = w.refreshAll(ctx)
			// Refreshes get at most half of the time, because DUMP of a large value blocks the source.
			refresh.Reset(max(clock.Real.Mono().Sub(began), refreshPeriod))
		}
		if err != nil {
			return err
		}
	}
}

// open prepares the targets, and sets w.feed.
func (w *worker) open(ctx context.Context) (err error) {
	for _, t := range w.targets {
		if err := t.open(ctx); err != nil {
			return err
		}
	}
	if w.options.Events {
		w.position = position{}
		w.feed, err = subscribe(ctx, w.conn)
	} else {
		w.feed, err = w.replicate(ctx)
	}
	return err
}

// disconnect closes the connections, and marks the keys as stale whose state is in doubt.
func (w *worker) disconnect() {
	w.conn.Close()
	for _, t := range w.targets {
		t.Close()
		for _, e := range t.unconfirmed {
			w.markStale(e)
		}
	}
	// The next primary may lack the writes that these values have.
	for k := range w.ahead {
		w.stale.add(k.db, k.key)
	}
	w.ahead, w.aheadEnd = nil, 0
}

func (w *worker) ping(ctx context.Context) error {
	_, err := w.conn.Do(ctx, "PING")
	for _, t := range w.targets {
		if err == nil {
			_, err = t.Do(ctx, "PING")
		}
	}
	return err
}

// readToEnd handles all effects of the writes that the source has acknowledged so far.
func (w *worker) readToEnd(ctx context.Context) error {
	end, err := w.feed.end(ctx, w.conn)
	silence := clock.NewTimer(w.options.Timeout)
	defer silence.Stop()
	for err == nil && w.position.Offset < end {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-silence.C:
			return fmt.Errorf("%w from %s: its writes no longer arrive", remote.ErrDisconnected, w.conn.Addr)
		case b := <-w.batches:
			err = w.apply(ctx, b)
			silence.Reset(w.options.Timeout)
		}
	}
	return err
}

// targetOf returns the target for a hash slot, or nil if the source does not serve that slot.
func (w *worker) targetOf(slot int) *target {
	if !w.source.Slots.Has(slot) {
		return nil
	}
	for _, t := range w.targets {
		if t.slots.Has(slot) {
			return t
		}
	}
	panic("BUG: a deployment lacks a slot")
}

func slotOf(key string) int { return hashslot.Slot([]byte(key)) }

// keySet holds keys by database.
type keySet map[int]map[string]struct{}

func (s keySet) add(db int, key string) {
	if s[db] == nil {
		s[db] = map[string]struct{}{}
	}
	s[db][key] = struct{}{}
}

func (s keySet) has(db int, key string) bool {
	_, found := s[db][key]
	return found
}
