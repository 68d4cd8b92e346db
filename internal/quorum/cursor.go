package quorum

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum/wal"
)

// readSize is how many bytes of entries are read from the log at once.
const readSize = 4 << 20

// cursor moves through the log.
type cursor struct {
	position
	// whole is the latest position between two atomic units of the feed. Replay after a snapshot can start there.
	whole position
}

func newCursor(p position) cursor { return cursor{position: p, whole: p} }

func (c *cursor) advance(e *pb.Entry) (content, error) {
	found, err := c.position.advance(e)
	if c.partial == 0 {
		c.whole = c.position
	}
	return found, err
}

// replay advances c to the index last, and marks the entries up to there as applied. Raft must not be running.
func (c *cursor) replay(log *wal.Log, last uint64) error {
	if err := c.readTo(log, last); err != nil {
		return err
	}
	log.Applied(c.index)
	return nil
}

// readTo moves c over the log's entries up to an index.
func (c *cursor) readTo(log *wal.Log, last uint64) error {
	for c.index < last {
		entries, err := log.Entries(c.index+1, last+1, readSize)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if _, err := c.advance(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// Reader interprets a log for tools that work without a Node.
type Reader struct{ at position }

// NewReader returns a reader for the entries after a snapshot.
func NewReader(s wal.Snapshot) (*Reader, error) {
	start, err := positionOf(s)
	return &Reader{start}, err
}

// Next consumes the next entry and returns its effects, if any. They may end inside an atomic unit of the feed. If a
// new term begins before that unit is complete, the unit must be discarded.
func (r *Reader) Next(e *pb.Entry) (effects []byte, err error) {
	found, err := r.at.advance(e)
	return found.effects, err
}

// End returns the offset after the last complete atomic unit of effects read so far.
func (r *Reader) End() uint64 { return r.at.end }

// Metadata returns the metadata as of the last entry read. The pointer changes with each entry that holds a change.
func (r *Reader) Metadata() *Metadata { return r.at.meta }
