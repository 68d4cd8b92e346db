package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const testDir = "/data/quorum"

var (
	must   = testkit.NoError
	testID = Identity{Group: strings.Repeat("5a", 20), Member: 7}
)

func options(fs vfs.FS) Options {
	return Options{FS: fs, Dir: testDir, SegmentSize: 1024, CacheSize: 600}
}

func open(t testing.TB, fs vfs.FS) *Log {
	t.Helper()
	l, err := Open(options(fs))
	must(t, err)
	return l
}

// create returns a new log with the identity testID.
func create(t testing.TB, o Options) *Log {
	t.Helper()
	l, err := Open(o)
	must(t, err)
	must(t, l.Restart(testID, State{}, nil))
	return l
}

// entry returns an entry whose data follow from its index and term.
func entry(index, term uint64, size int) *pb.Entry {
	e := &pb.Entry{Index: &index, Term: &term}
	if size > 0 {
		e.Data = bytes.Repeat([]byte{byte(index), byte(term), '.'}, size)[:size]
	}
	if size%3 == 1 {
		e.Type = pb.EntryType(size % 2).Enum()
	}
	return e
}

// appendEach appends and commits the entries in [lo, hi), one at a time.
func appendEach(t testing.TB, l *Log, lo, hi uint64, size int) {
	t.Helper()
	for i := lo; i < hi; i++ {
		must(t, l.Append([]Batch{{State{Term: 1, Commit: i}, []*pb.Entry{entry(i, 1, size)}}}))
	}
}

func stage(l *Log, s Snapshot, payload []byte) (*Staged, error) {
	d, err := l.NewDraft()
	if err != nil {
		return nil, err
	}
	for part := range slices.Chunk(payload, 100) {
		if _, err := d.Write(part); err != nil {
			d.Discard()
			return nil, err
		}
	}
	return d.Finish(s)
}

func adopt(t testing.TB, l *Log, index uint64, payload string) {
	t.Helper()
	s, err := stage(l, Snapshot{Index: index, Term: 1, Meta: []byte("meta")}, []byte(payload))
	must(t, err)
	must(t, l.Adopt(s))
}

// wholeFile returns a snapshot as another member would send it.
func wholeFile(t testing.TB, s Snapshot, payload []byte) []byte {
	t.Helper()
	l := open(t, vfs.NewMem())
	staged, err := stage(l, s, payload)
	must(t, err)
	must(t, l.Restart(testID, State{}, staged))
	f, err := l.OpenSnapshot()
	must(t, err)
	r, size := f.Whole()
	b, err := io.ReadAll(r)
	must(t, err)
	if int64(len(b)) != size {
		t.Fatalf("Whole announced %d bytes, and gave %d", size, len(b))
	}
	return b
}

// model is a naive log. It never forgets an entry by compaction.
type model struct {
	id             Identity
	belonged       bool
	state          State
	snapshot       Snapshot
	payload        []byte
	base, baseTerm uint64
	entries        []*pb.Entry // after base; never changed in place
	compacted      uint64      // the log may have dropped the entries up to this one
}

func (m *model) last() uint64 { return m.base + uint64(len(m.entries)) }

func (m *model) term(i uint64) uint64 {
	if i == m.base {
		return m.baseTerm
	}
	return m.entries[i-m.base-1].GetTerm()
}

func sameEntries(a, b []*pb.Entry) bool {
	return slices.EqualFunc(a, b, func(a, b *pb.Entry) bool {
		sameType := a.GetType() == b.GetType() && (a.Type == nil) == (b.Type == nil)
		return sameType && a.GetIndex() == b.GetIndex() && a.GetTerm() == b.GetTerm() && bytes.Equal(a.Data, b.Data)
	})
}

// compare returns how l differs from m, or nil.
func (m *model) compare(l *Log) error {
	first, _ := l.FirstIndex()
	last, _ := l.LastIndex()
	switch {
	case l.Identity() != m.id || l.Belonged() != m.belonged:
		return fmt.Errorf("identity %v %v, want %v %v", l.Identity(), l.Belonged(), m.id, m.belonged)
	case l.State() != m.state:
		return fmt.Errorf("state %v, want %v", l.State(), m.state)
	case last != m.last() || first <= m.base || first > m.compacted+1:
		return fmt.Errorf("entries %d to %d, want %d..%d to %d", first, last, m.base+1, m.compacted+1, m.last())
	}
	for i := first - 1; i <= last; i++ {
		if term, err := l.Term(i); err != nil || term != m.term(i) {
			return fmt.Errorf("term of %d is %d, %v; want %d", i, term, err, m.term(i))
		}
	}
	entries, err := l.Entries(first, last+1, math.MaxUint64)
	if err != nil || !sameEntries(entries, m.entries[first-m.base-1:]) {
		return fmt.Errorf("other entries, or %w", err)
	}
	return m.compareSnapshot(l)
}

func (m *model) compareSnapshot(l *Log) error {
	if got, want := fmt.Sprint(l.Snapshot()), fmt.Sprint(m.snapshot); got != want {
		return fmt.Errorf("snapshot %s, want %s", got, want)
	}
	if m.snapshot.Index == 0 {
		return nil
	}
	f, err := l.OpenSnapshot()
	if err != nil {
		return err
	}
	defer f.Close()
	if payload, err := io.ReadAll(f.Payload()); err != nil || !bytes.Equal(payload, m.payload) {
		return fmt.Errorf("another payload, or %w", err)
	}
	return nil
}

// script does random things to a log and to its model.
type script struct {
	t      testing.TB
	chance *rng.Source
	opts   Options
	log    *Log
	now    model   // the expected state after the last step
	coming []model // the states that the running step passes through, in order
	doing  string
	// call runs one operation of the log.
	call func(op func() error)
}

func newScript(t testing.TB, seed uint64, o Options) *script {
	s := &script{t: t, chance: rng.New(seed), opts: o}
	s.call = func(op func() error) {
		if err := op(); err != nil {
			t.Fatalf("seed %d, %s: %v", seed, s.doing, err)
		}
	}
	return s
}

func (s *script) below(n uint64) uint64 { return s.chance.Uint64n(n) }

func (s *script) between(lo, hi uint64) uint64 { return lo + s.below(hi-lo+1) }

// possible lists what a crash may leave now.
func (s *script) possible() []model { return append([]model{s.now}, s.coming...) }

var actions = []struct {
	name   string
	weight uint64
	run    func(*script)
}{
	{"append", 50, (*script).append},
	{"adopt", 10, (*script).adopt},
	{"compact", 12, (*script).compact},
	{"upkeep", 10, func(s *script) { s.call(s.log.Upkeep) }},
	{"apply", 8, func(s *script) { s.log.Applied(s.between(0, s.now.state.Commit)) }},
	{"reopen", 6, (*script).reopen},
	{"restart", 3, (*script).restart},
	{"set aside", 1, (*script).quarantine},
}

// step does one thing, and compares the log with the model.
func (s *script) step() {
	switch {
	case s.log == nil:
		s.doing = "open"
		s.reopen()
	case s.now.id == Identity{}:
		s.doing = "create"
		s.restart()
	default:
		n, pick := 0, s.below(100)
		for ; pick >= actions[n].weight; n++ {
			pick -= actions[n].weight
		}
		s.doing = actions[n].name
		actions[n].run(s)
	}
	s.now, s.coming = s.possible()[len(s.coming)], nil
	if err := s.now.compare(s.log); err != nil {
		s.t.Fatalf("after %s: %v", s.doing, err)
	}
}

func (s *script) reopen() {
	want := uint64(1)
	if s.log != nil {
		want, _ = s.log.FirstIndex()
		s.call(s.log.Close)
	}
	s.log = nil
	s.call(func() (err error) {
		s.log, err = Open(s.opts)
		return err
	})
	if first, _ := s.log.FirstIndex(); first != want {
		s.t.Fatalf("the first index was %d, and is %d after Open", want, first)
	}
}

func (s *script) append() {
	m := s.now
	batches := make([]Batch, s.between(1, 3))
	for n := range batches {
		batches[n] = s.batch(&m)
	}
	s.call(func() error { return s.log.Append(batches) })
}

// batch makes up a batch, and applies it to m in the steps that a crash may separate.
func (s *script) batch(m *model) Batch {
	b := Batch{State: m.state}
	next := m.last() + 1
	if s.below(4) == 0 {
		b.State.Term++
		b.State.Vote = s.below(4)
		next = s.between(m.state.Commit+1, next)
	}
	for i := range s.below(5) {
		size := s.below([]uint64{2, 40, 40, 40, 200, 200, 200, 1500}[s.below(8)])
		b.Entries = append(b.Entries, entry(next+i, b.State.Term, int(size)))
	}
	last := m.last()
	if len(b.Entries) > 0 {
		last = next + uint64(len(b.Entries)) - 1
	}
	if s.below(3) == 0 {
		b.State.Commit = s.between(0, last+1)
	}
	m.state.Term, m.state.Vote = b.State.Term, b.State.Vote
	s.coming = append(s.coming, *m)
	for _, e := range b.Entries {
		m.entries = append(slices.Clip(m.entries[:e.GetIndex()-m.base-1]), e)
		m.state.Commit = max(m.state.Commit, min(b.State.Commit, e.GetIndex()))
		s.coming = append(s.coming, *m)
	}
	m.state.Commit = max(m.state.Commit, min(b.State.Commit, last))
	s.coming = append(s.coming, *m)
	return b
}

// stage makes up a snapshot for m, and writes or receives it.
func (s *script) stage(m *model, index, term uint64) (staged *Staged) {
	m.payload = entry(index, s.below(256), int(s.below(4)*s.below(100))).Data
	m.snapshot = Snapshot{Index: index, Term: term, Offset: s.chance.Uint64(), Size: int64(len(m.payload))}
	m.snapshot.Meta = entry(term, index, int(s.below(3)*10)).Data
	m.state.Commit = max(m.state.Commit, index)
	whole := wholeFile(s.t, m.snapshot, m.payload)
	received := s.below(2) == 0
	s.call(func() (err error) {
		if received {
			staged, err = s.log.Receive(bytes.NewReader(whole), int64(len(whole)), nil)
		} else {
			staged, err = stage(s.log, m.snapshot, m.payload)
		}
		return err
	})
	return staged
}

func (s *script) adopt() {
	m := s.now
	if m.last() == 0 {
		return
	}
	index := s.between(max(m.snapshot.Index, 1), m.last())
	staged := s.stage(&m, index, m.term(index))
	s.coming = []model{m}
	s.call(func() error { return s.log.Adopt(staged) })
	staged.Discard()
}

func (s *script) compact() {
	m := s.now
	index := s.between(m.base, m.last()+5)
	m.compacted = max(m.compacted, min(index, m.snapshot.Index))
	s.coming = []model{m}
	s.call(func() error { return s.log.Compact(index) })
}

func (s *script) restart() {
	m := model{id: testID, belonged: true, state: State{Term: s.between(1, 9), Vote: s.below(4)}}
	m.id.Member += s.below(3)
	var staged *Staged
	if s.below(3) > 0 {
		m.base, m.baseTerm = s.between(1, 50), s.between(1, m.state.Term)
		m.compacted = m.base
		staged = s.stage(&m, m.base, m.baseTerm)
		defer staged.Discard()
	}
	s.coming = []model{m}
	st := State{Term: m.state.Term, Vote: m.state.Vote, Commit: s.below(99)}
	s.call(func() error { return s.log.Restart(m.id, st, staged) })
}

func (s *script) quarantine() {
	s.coming = []model{{belonged: true}}
	s.call(s.log.Quarantine)
}

// checkQueries compares random calls of Entries and Term with those of the library's own storage.
func (s *script) checkQueries() {
	first, _ := s.log.FirstIndex()
	m := &s.now
	oracle := raft.NewMemoryStorage()
	at := &pb.SnapshotMetadata{Index: new(first - 1), Term: new(m.term(first - 1))}
	must(s.t, oracle.ApplySnapshot(&pb.Snapshot{Metadata: at}))
	must(s.t, oracle.Append(m.entries))
	for range 5 {
		lo := s.between(max(first, 2)-2, m.last()+1)
		got, err := s.log.Term(lo)
		if want, wantErr := oracle.Term(lo); got != want || err != wantErr {
			s.t.Fatalf("Term(%d) = %d, %v; want %d, %v", lo, got, err, want, wantErr)
		}
		if _, err := s.log.Entries(max(lo, first), m.last()+2, 0); err != raft.ErrUnavailable {
			s.t.Fatalf("Entries beyond the end = %v, want ErrUnavailable", err)
		}
		if lo > m.last() {
			continue
		}
		hi, limit := s.between(lo+1, m.last()+1), s.below(4)*s.below(300)
		entries, err := s.log.Entries(lo, hi, limit)
		if want, wantErr := oracle.Entries(lo, hi, limit); !sameEntries(entries, want) || err != wantErr {
			s.t.Fatalf("Entries(%d, %d, %d) = %d, %v; want %d, %v",
				lo, hi, limit, len(entries), err, len(want), wantErr)
		}
	}
}

// checkNoLeftovers checks that the directory has no file beyond those that l needs.
func checkNoLeftovers(t testing.TB, l *Log) {
	t.Helper()
	names, err := l.dir.names()
	must(t, err)
	for _, name := range names {
		if l.contents.isObsolete(name) || isTemp(name) && (name != spareName || !l.spare.ready.Load()) {
			t.Fatalf("%s is left over among %v", name, names)
		}
	}
}

func TestAgreesWithModel(t *testing.T) {
	compacted := 0
	for seed := range uint64(harness.Repeats(testkit.Fewer(60), 300, 2000)) {
		o := options(vfs.NewMem())
		o.SegmentSize = []int64{1, 512, 2048, 16384}[seed%4]
		s := newScript(t, seed, o)
		for range 200 {
			s.step()
			s.checkQueries()
			checkNoLeftovers(t, s.log)
			if first, _ := s.log.FirstIndex(); first > s.now.base+1 {
				compacted++
			}
		}
	}
	if compacted == 0 {
		t.Error("Compact never dropped an entry")
	}
}

func TestSameCallsGiveSameFileOperations(t *testing.T) {
	trace := func() (ops []vfs.Op) {
		s := newScript(t, 1, options(vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) vfs.Fault {
			ops = append(ops, op)
			return vfs.Fault{}
		})))
		for range 500 {
			s.step()
		}
		return ops
	}
	if first, second := trace(), trace(); !slices.Equal(first, second) {
		t.Error("two runs differ")
	}
}

// identify returns the one of models that l agrees with.
func identify(l *Log, models []model) (model, error) {
	var differences []error
	for _, m := range models {
		err := m.compare(l)
		if err == nil {
			return m, nil
		}
		differences = append(differences, err)
	}
	return model{}, errors.Join(differences...)
}
