package quorum

import (
	"errors"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum/wal"
)

// storage implements raft.Storage.
type storage struct {
	log     *wal.Log
	members *pb.ConfState
	err     error // of a read; the library would panic at it
	// starved says that the last read has lacked a file descriptor. The library may then ask for the snapshot.
	// If it asks for another reason, it merely has to ask again.
	starved bool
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
	s.starved = wal.IsTransient(err)
	if err == nil {
		return entries, nil
	}
	// A leader goes on while descriptors are scarce. So does one whose files have vanished, because it may have the
	// last copy in its memory.
	if !errors.Is(err, raft.ErrCompacted) && !s.starved && !s.log.Vanished() {
		s.err = err
	}
	return nil, raft.ErrCompacted
}

// Snapshot implements raft.Storage. It only names the snapshot, because the file travels outside of the library.
func (s *storage) Snapshot() (*pb.Snapshot, error) {
	if s.starved { // the follower can go on from the log, after the next heartbeat
		s.starved = false
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	snapshot := s.log.Snapshot()
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &snapshot.Index, Term: &snapshot.Term}}, nil
}
