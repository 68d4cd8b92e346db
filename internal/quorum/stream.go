package quorum

import (
	"errors"
	"io"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum/wal"
)

// streamReadSize is how many bytes of entries a Stream reads at once.
const streamReadSize = 256 << 10

var errBeforeLog = errors.New("the group's log begins later")

// Stream reads the committed effects in a member's log, which are the bytes of the group's replication stream. It needs
// no Node, so it can wait for the disk on a goroutine of its own. It holds no file, and does not delay compaction.
type Stream struct {
	log     *wal.Log
	group   string
	offset  uint64      // offset of the next byte to return
	entries []*pb.Entry // entries read from the log but not yet consumed
	next    uint64      // the index after entries
	unitEnd *pb.Entry   // the first entry of kindEffects after the latest one of kindPartial, or nil
}

// OpenStream returns the stream of a group from an offset on, which need not be committed yet. It fails if the log
// begins after that offset, belongs to another group, or cannot be read.
func OpenStream(log *wal.Log, group string, offset uint64) (*Stream, error) {
	for {
		s := &Stream{log: log, group: group, offset: offset}
		switch err := s.seek(); {
		case err == nil:
			return s, nil
		case !errors.Is(err, raft.ErrCompacted): // a compaction during the search may have left the offset in the log
			return nil, err
		}
	}
}

// seek finds the atomic unit that holds s.offset by binary search. It compares only the ends of complete units, because
// the next leader reuses the offsets of an abandoned unit.
func (s *Stream) seek() error {
	snapshot, err := positionOf(s.log.Snapshot())
	if err != nil {
		return err
	}
	low, _ := s.log.FirstIndex() // FirstIndex never fails
	for high := s.log.State().Commit + 1; low < high; {
		middle := low + (high-low)/2
		last, err := s.findUnitEnd(middle)
		switch {
		case err != nil && err != io.EOF:
			return err
		case err == io.EOF || effectsIn(last).end() > s.offset:
			high = middle
		default:
			low = last.GetIndex() + 1
		}
	}
	s.next = low

	switch _, err := s.peek(); {
	case err != io.EOF:
		return err
	case s.offset < snapshot.end:
		return errBeforeLog
	}
	return nil
}

// Read implements io.Reader, and fills p if it can. After io.EOF, a later call returns what was committed meanwhile.
func (s *Stream) Read(p []byte) (n int, err error) {
	for n < len(p) {
		effects, err := s.peek()
		if err != nil {
			return n, err
		}
		copied := copy(p[n:], effects)
		n += copied
		s.offset += uint64(copied)
	}
	return n, nil
}

// peek returns the bytes from s.offset to the end of their entry.
func (s *Stream) peek() ([]byte, error) {
	for ; ; s.entries = s.entries[1:] {
		if len(s.entries) == 0 {
			entries, err := s.committedFrom(s.next)
			if err != nil {
				return nil, err
			}
			s.entries = entries
			s.next += uint64(len(entries))
		}
		effects := effectsIn(s.entries[0])
		if effects.end() <= s.offset {
			continue
		}
		switch void, err := s.isVoid(s.entries[0]); {
		case err != nil:
			return nil, err
		case void:
		case effects.offset > s.offset:
			return nil, errBeforeLog
		default:
			return effects.bytes[s.offset-effects.offset:], nil
		}
	}
}

// isVoid reports whether the effects of e belong to a unit that their leader has not completed. It returns io.EOF while
// that is undecided. A unit can have any size, so its entries are read twice rather than kept.
func (s *Stream) isVoid(e *pb.Entry) (void bool, err error) {
	if effectsIn(e).whole {
		return false, nil
	}
	if s.unitEnd.GetIndex() < e.GetIndex() {
		s.unitEnd, err = s.findUnitEnd(e.GetIndex() + 1)
	}
	return s.unitEnd.GetTerm() != e.GetTerm(), err
}

// findUnitEnd returns the first committed entry of kindEffects from an index on, or io.EOF.
func (s *Stream) findUnitEnd(index uint64) (*pb.Entry, error) {
	for {
		entries, err := s.committedFrom(index)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if effectsIn(e).whole {
				return e, nil
			}
		}
		index += uint64(len(entries))
	}
}

// committedFrom returns at least one committed entry from an index on, or io.EOF.
func (s *Stream) committedFrom(index uint64) ([]*pb.Entry, error) {
	identity := s.log.Identity()
	commit := s.log.State().Commit
	if index > commit {
		return nil, io.EOF
	}
	entries, err := s.log.Entries(index, commit+1, streamReadSize)
	if identity.Group != s.group || s.log.Identity() != identity { // a recovery or a repair has replaced the log
		return nil, errOtherHistory
	}
	return entries, err
}
