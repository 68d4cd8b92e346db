package timeseries

import (
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

const (
	freezeSamples = 4096 // a series with this many samples is saved in parts
	releaseBlocks = 256  // how many blocks are freed while the partition is locked once
)

// saving saves a long series in parts, while writes go on. Reading a snapshot needs no lock. So the Append methods do
// all the work, and the Take methods only release the snapshot afterwards.
type saving struct {
	*encoder
	snapshot *series.Snapshot
	payload  []byte // the RESTORE payload built so far
}

func freeze(o value.Object) value.Saving {
	s := Of(o)
	if s.Stored() < freezeSamples {
		return nil
	}
	e := newEncoder(s, o.Rec.Key(), withLinks)
	snapshot := s.Freeze()
	e.view = snapshot.WithHidden()
	return &saving{encoder: e, snapshot: snapshot, payload: []byte{rdb.TypeModule2}}
}

// State implements value.Saving.
func (s *saving) State() any { return s.snapshot }

// Gone implements value.Saving.
func (s *saving) Gone() bool { return false }

// Skip implements value.Saving.
func (s *saving) Skip(h *offheap.Heap, n int) bool { return s.snapshot.Release(h, n) }

// TakeRDB implements value.Saving.
func (s *saving) TakeRDB(h *offheap.Heap, _ int) bool { return s.done() && s.Skip(h, releaseBlocks) }

// TakeCommands implements value.Saving.
func (s *saving) TakeCommands(_ []byte, h *offheap.Heap, n int) bool { return s.TakeRDB(h, n) }

// AppendRDB implements value.Saving.
func (s *saving) AppendRDB(dst []byte, p *rdb.Compressor) []byte {
	if s.done() {
		return dst
	}
	return s.appendNext(dst, p)
}

// AppendCommands implements value.Saving. It writes one RESTORE, because no other command can state the open buckets
// of rules.
func (s *saving) AppendCommands(dst, key []byte) []byte {
	if s.done() {
		return dst
	}
	s.payload = s.appendNext(s.payload, nil)
	if !s.done() {
		return dst
	}
	return value.AppendRestore(dst, key, s.payload)
}
