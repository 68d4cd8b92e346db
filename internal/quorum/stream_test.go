package quorum

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

var streamGroup = strings.Repeat("a", 40)

// streamLog is a log with about one entry in each segment.
type streamLog struct {
	*wal.Log
	t *testing.T
}

// newStreamLog returns a log that continues a snapshot at index 1 and offset 10.
func newStreamLog(t *testing.T) streamLog {
	log, err := wal.Open(wal.Options{FS: vfs.NewMem(), Dir: "quorum", SegmentSize: 1, CacheSize: 1})
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, log.Close()) })
	l := streamLog{log, t}
	testkit.NoError(t, log.Restart(wal.Identity{Group: streamGroup, Member: 1}, wal.State{Term: 1}, l.stage(1, 10)))
	return l
}

func (l streamLog) stage(index, offset uint64) *wal.Staged {
	draft, err := l.NewDraft()
	testkit.NoError(l.t, err)
	staged, err := draft.Finish(wal.Snapshot{Index: index, Term: 1, Offset: offset, Meta: []byte("{}")})
	testkit.NoError(l.t, err)
	return staged
}

// add appends entries, and commits all but the last.
func (l streamLog) add(term uint64, entries ...[]byte) {
	for _, data := range entries {
		last, _ := l.LastIndex()
		e := &pb.Entry{Index: new(last + 1), Term: &term, Data: data}
		batch := wal.Batch{State: wal.State{Term: term, Commit: last}, Entries: []*pb.Entry{e}}
		testkit.NoError(l.t, l.Append([]wal.Batch{batch}))
		l.Applied(last)
	}
}

func (l streamLog) open(offset uint64) *Stream {
	l.t.Helper()
	s, err := OpenStream(l.Log, streamGroup, offset)
	testkit.NoError(l.t, err)
	return s
}

func (l streamLog) wantRead(r io.Reader, want string) {
	l.t.Helper()
	if got, err := io.ReadAll(r); string(got) != want || err != nil {
		l.t.Fatalf("got %q and %v, want %q", got, err, want)
	}
}

func (l streamLog) wantRefusal(group string, offset uint64, want error) {
	l.t.Helper()
	if _, err := OpenStream(l.Log, group, offset); !errors.Is(err, want) {
		l.t.Fatalf("offset %d: got %v, want %v", offset, err, want)
	}
}

func TestStreamHasOnlyWholeCommittedUnits(t *testing.T) {
	l := newStreamLog(t)
	l.wantRefusal(streamGroup, 9, errBeforeLog)
	first, ahead := l.open(10), l.open(17)
	l.add(1, effects(10, "abc", true), effects(13, "de", false), []byte{kindChange, '{', '}'}, effects(15, "f", true))
	l.wantRead(first, "abc")
	l.add(1, effects(16, "VOID", false), effects(20, "VOID", false))
	l.add(2, nil, effects(16, "VOID", false))
	l.wantRead(first, "def")
	l.add(3, nil, effects(16, "gh", false), effects(18, "i", true), effects(19, "jk", true), []byte{kindHandover})
	l.add(4, nil, effects(21, "UNCOMMITTED", true))
	l.wantRead(first, "ghijk")
	l.wantRead(ahead, "hijk")

	const all = "abcdefghijk"
	for skipped := range uint64(len(all) + 1) {
		l.wantRead(iotest.OneByteReader(l.open(10+skipped)), all[skipped:])
	}
	l.wantRefusal(streamGroup, 9, errBeforeLog)
	l.wantRefusal(strings.Repeat("b", 40), 10, errOtherHistory)
}

func TestStreamAfterCompaction(t *testing.T) {
	l := newStreamLog(t)
	overtaken := l.open(10)
	l.add(1, effects(10, "ab", false), effects(12, "cd", false), effects(14, "e", true), effects(15, "f", true), nil)
	testkit.NoError(t, l.Adopt(l.stage(5, 16)))
	l.wantRead(l.open(10), "abcdef")

	testkit.NoError(t, l.Compact(l.IndexBeforeLast(l.SizeAfter(2))))
	l.wantRead(l.open(12), "cdef")
	l.wantRefusal(streamGroup, 11, errBeforeLog)
	if _, err := io.ReadAll(overtaken); !errors.Is(err, raft.ErrCompacted) {
		t.Fatalf("a reader behind the log got %v, want %v", err, raft.ErrCompacted)
	}
}
