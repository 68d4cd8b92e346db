package copier

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
)

var errCannotContinue = errors.New("the source no longer has the stream")

// replicate continues the source's stream at the worker's position, or else starts over with a snapshot.
func (w *worker) replicate(ctx context.Context) (feed, error) {
	if w.position.ID != "" {
		// Deleting the keys could keep a snapshot waiting for longer than the source allows.
		stream, err := w.openStream(ctx, func(io.Reader) error { return errCannotContinue })
		if err != errCannotContinue {
			return stream, err
		}
	}
	if err := w.reset(ctx); err != nil {
		return nil, err
	}
	return w.openStream(ctx, func(file io.Reader) error { return w.load(ctx, file) })
}

func (w *worker) openStream(ctx context.Context, load func(file io.Reader) error) (feed, error) {
	stream, err := w.conn.Clone().Replicate(ctx, w.position.ID, w.position.Offset, load)
	if err != nil {
		return nil, err
	}
	w.position.ID, w.position.Offset = stream.ID, stream.Offset()
	w.reached = w.position
	return newStreamFeed(stream, w.position), nil
}

// reset deletes the source's keys on the targets.
func (w *worker) reset(ctx context.Context) error {
	w.position, w.stale = position{}, keySet{}
	w.keys.Add(-w.loaded)
	w.loaded = 0
	if !w.hasWritten {
		return nil
	}
	for _, t := range w.targets {
		if err := DeleteKeys(ctx, t.Conn, w.options.Selection, t.slots); err != nil {
			return err
		}
	}
	return nil
}

// load restores the keys of a snapshot.
func (w *worker) load(ctx context.Context, file io.Reader) error {
	w.hasWritten = true
	sink := &snapshotSink{ctx: ctx, worker: w}
	watched := &watchedReader{Reader: file}
	_, err := rdb.Load(watched, rdb.LoadOptions{Databases: math.MaxInt32, SkipModules: true}, sink)
	if err == nil {
		_, err = io.Copy(io.Discard, watched) // the mark that ends the transfer
	}
	if watched.err != nil {
		return fmt.Errorf("%w from %s during its snapshot: %v", remote.ErrDisconnected, w.conn.Addr, watched.err)
	}
	if err != nil {
		return err
	}
	return w.flushValues(ctx)
}

// watchedReader remembers a failure of its source, to tell it from a file that is damaged.
type watchedReader struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (r *watchedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// DeleteKeys deletes the selected keys of some slots on a primary of the target.
func DeleteKeys(ctx context.Context, target *remote.Conn, s dataset.Selection, slots *hashslot.SlotSet) error {
	return s.Reversed().Scan(ctx, target, slots, 0, func(_ int, keys []string) error {
		_, err := target.DoAll(ctx, remote.ForKeys("UNLINK", keys)...)
		return err
	})
}

// snapshotSink restores the keys of a snapshot. It passes their bytes on without decoding them.
type snapshotSink struct {
	rdb.Discard
	ctx     context.Context
	worker  *worker
	db      int
	payload []byte // scratch
}

// SelectDB implements rdb.Sink.
func (s *snapshotSink) SelectDB(db int) error {
	s.db = db
	return nil
}

// Aux implements rdb.Sink.
func (s *snapshotSink) Aux(name, value []byte) error {
	if string(name) == "repl-stream-db" {
		_, _ = fmt.Sscan(string(value), &s.worker.position.DB) // without a database, the stream begins with SELECT
	}
	return nil
}

// Key implements rdb.Sink.
func (s *snapshotSink) Key(name []byte, meta rdb.Meta, typ byte, r *rdb.Reader) (err error) {
	w, key := s.worker, string(name)
	t := w.targetOf(hashslot.Slot(name))
	if t == nil || !w.options.Selection.Has(s.db, key) {
		return rdb.Skip(r, typ)
	}
	w.loaded++
	w.keys.Add(1)
	if rdb.AtModule(r, typ, dataset.SeriesType) { // only a refresh copies the compaction rules
		w.stale.add(s.db, key)
		return rdb.Skip(r, typ)
	}
	if s.payload, err = rdb.AppendPayload(s.payload[:0], r, typ); err != nil {
		return err
	}
	return t.restore(s.ctx, s.db, dataset.Value{Key: key, Payload: string(s.payload), Expiry: meta.ExpireMs})
}
