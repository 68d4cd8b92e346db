package quorum

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum/wal"
)

// Reader interprets a log for tools that work without a Node.
type Reader struct{ at position }

// NewReader returns a reader for the entries after a snapshot.
func NewReader(s wal.Snapshot) (*Reader, error) {
	start, err := positionOf(s)
	return &Reader{start}, err
}

// Next takes the next entry, and returns its effects, if any. They may end within a unit. If a new term begins before
// that unit is complete, the unit is void.
func (r *Reader) Next(e *pb.Entry) (effects []byte, err error) {
	found, err := r.at.advance(e)
	return found.effects, err
}

// End returns the offset after the last whole unit so far.
func (r *Reader) End() uint64 { return r.at.end }

// Metadata returns what the entries so far add up to. The pointer changes with each entry that holds a change.
func (r *Reader) Metadata() *Metadata { return r.at.meta }
