package slots

import (
	"errors"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/memory"
	"sigrun/internal/persist"
	"sigrun/internal/storage/feed"
)

// ErrOutputLimit says that the target of a Stream has fallen too far behind.
var ErrOutputLimit = errors.New("the writes to the moving slots exceed the client-output-buffer-limit of replicas")

var errShortOfMemory = errors.New("Memory is short, and the target does not take the writes to the moving slots")

// StreamOptions are what a Stream needs.
type StreamOptions struct {
	Persist *persist.Manager
	Table   *command.Table
	Slots   *hashslot.SlotSet
	// Strict makes a write without keys an error, because it may concern the slots.
	Strict bool
}

// Stream yields the commands that copy some slots to another server: a snapshot of their keys, and then every later
// effect on them. It is not safe for concurrent use, but another goroutine may write the snapshot.
type Stream struct {
	// Snapshot must be written once with StreamSlots, even after Close. No other snapshot can start until then.
	Snapshot *persist.Export

	config  *config.Store
	limiter *memory.Limiter
	reader  *feed.Reader
	filter  filter
}

// NewStream starts a stream at the present end of the feed. The caller has to close it. An error means that no snapshot
// can start now.
func NewStream(w *exec.World, o StreamOptions) (*Stream, error) {
	snapshot, err := o.Persist.Replication.ExportSlots(w.Tx, o.Slots)
	if err != nil {
		return nil, err
	}
	reader, at := o.Persist.Feed.Tail()
	return &Stream{
		Snapshot: snapshot, config: o.Persist.Config, limiter: o.Persist.Limiter, reader: reader,
		filter: filter{strict: o.Strict, table: o.Table, slots: o.Slots, db: at.DB, sentDB: unknownDB},
	}, nil
}

// Effects returns the effects on the slots since its last call, in a slice that belongs to the caller. Call it often,
// even during the snapshot, because the feed keeps the effects on all slots until then. unsent is how many bytes the
// caller has yet to send; they count towards ErrOutputLimit. After an error the copy cannot be completed.
func (s *Stream) Effects(unsent int64) (effects []byte, err error) {
	limit := int64(s.config.OutputLimit(config.ReplicaClient).Hard)
	for end := s.reader.Offset() + s.reader.Lag(); s.reader.Offset() < end; {
		view := s.reader.View(end)
		effects, err = s.filter.appendFiltered(effects, view)
		if err != nil {
			return nil, err
		}
		s.reader.Advance(len(view))
		if limit > 0 && unsent+int64(len(effects)) > limit {
			return nil, ErrOutputLimit
		}
	}
	if s.limiter.Exhausted() && s.limiter.Matters(unsent+int64(len(effects))) {
		return nil, errShortOfMemory
	}
	return effects, nil
}

// Close releases the feed. It accepts nil.
func (s *Stream) Close() {
	if s != nil {
		s.reader.Close()
	}
}
