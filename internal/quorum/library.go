package quorum

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum/wal"
)

// storage implements raft.Storage.
type storage struct {
	log     *wal.Log
	members *pb.ConfState
	damage  error // a read error that the node has yet to handle, or nil
	// snapshotUseless is set when reading existing entries failed and sending the snapshot would not help. Raft asks
	// for the snapshot after a failed read, so the next Snapshot call is refused. If that call had another cause, Raft
	// has to retry it.
	snapshotUseless bool
}

// InitialState implements raft.Storage.
func (s *storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	state := s.log.State()
	return &pb.HardState{Term: &state.Term, Vote: &state.Vote, Commit: &state.Commit}, s.members, nil
}

// FirstIndex implements raft.Storage.
func (s *storage) FirstIndex() (uint64, error) { return s.log.FirstIndex() }

// LastIndex implements raft.Storage.
func (s *storage) LastIndex() (uint64, error) { return s.log.LastIndex() }

// Term implements raft.Storage.
func (s *storage) Term(index uint64) (uint64, error) { return s.log.Term(index) }

// Entries implements raft.Storage. Only the entries for a follower that lags come from the disk, and can fail.
func (s *storage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	entries, err := s.log.Entries(lo, hi, maxSize)
	unreadable := err != nil && !errors.Is(err, raft.ErrCompacted) && !s.log.FilesRemoved()
	s.snapshotUseless = unreadable
	if unreadable && !wal.IsTransient(err) {
		s.damage = err
		s.snapshotUseless = s.log.Snapshot().Index < lo
	}
	if err != nil {
		return nil, raft.ErrCompacted // Raft would panic on any other error
	}
	return entries, nil
}

// Snapshot implements raft.Storage. It only names the snapshot, because the file travels outside of the library.
func (s *storage) Snapshot() (*pb.Snapshot, error) {
	if s.snapshotUseless {
		s.snapshotUseless = false
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	snapshot := s.log.Snapshot()
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &snapshot.Index, Term: &snapshot.Term}}, nil
}

// quietLogger implements raft.Logger. It drops Raft's log lines, which name members by IDs that no operator knows. The
// node logs the same events by address.
type quietLogger struct{}

func (quietLogger) Debug(...any)            {}
func (quietLogger) Debugf(string, ...any)   {}
func (quietLogger) Info(...any)             {}
func (quietLogger) Infof(string, ...any)    {}
func (quietLogger) Warning(...any)          {}
func (quietLogger) Warningf(string, ...any) {}
func (quietLogger) Error(...any)            {}
func (quietLogger) Errorf(string, ...any)   {}

func (l quietLogger) Fatal(v ...any)                 { l.Panic(v...) }
func (l quietLogger) Fatalf(format string, v ...any) { l.Panicf(format, v...) }
func (l quietLogger) Panicf(format string, v ...any) { l.Panic(fmt.Sprintf(format, v...)) }
func (quietLogger) Panic(v ...any)                   { panic("BUG: raft: " + fmt.Sprint(v...)) }
