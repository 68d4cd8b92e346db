package quorum

import (
	"reflect"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sigrun/internal/quorum/wal"
)

func effects(offset uint64, text string, whole bool) []byte {
	return effectsEntry(offset, [][]byte{[]byte(text[:1]), []byte(text[1:])}, whole)
}

func TestPositionFollowsUnits(t *testing.T) {
	p := position{meta: new(Metadata)}
	terms := []Term{{Number: 1, First: 1}, {Number: 2, First: 7}, {Number: 3, First: 10}}
	for i, step := range []struct {
		term         uint64
		data         []byte
		effects      string
		end, partial uint64
		handedOver   bool
	}{
		{term: 1},
		{term: 1, data: effects(0, "abc", true), effects: "abc", end: 3},
		{term: 1, data: effects(3, "de", false), effects: "de", end: 3, partial: 2},
		{term: 1, data: []byte{kindChange, '{', '}'}, end: 3, partial: 2},
		{term: 1, data: effects(5, "f", true), effects: "f", end: 6},
		{term: 1, data: effects(6, "gh", false), effects: "gh", end: 6, partial: 2},
		{term: 2, end: 6},
		{term: 2, data: effects(6, "i", true), effects: "i", end: 7},
		{term: 2, data: []byte{kindHandover}, end: 7, handedOver: true},
		{term: 3, end: 7},
	} {
		index := uint64(i + 1)
		found, err := p.advance(&pb.Entry{Index: &index, Term: &step.term, Data: step.data})
		want := position{index, step.term, step.end, step.partial, step.handedOver, p.meta, terms[:step.term]}
		if err != nil || !reflect.DeepEqual(p, want) || string(found.effects) != step.effects {
			t.Fatalf("entry %d: got %+v, %q and %v, want %+v", index, p, found.effects, err, want)
		}
	}
}

func TestPositionRefusesBadEntries(t *testing.T) {
	for reason, data := range map[string][]byte{
		"offset 11 instead of 10": effects(11, "gap", true),
		"offset 9 instead of 10":  effects(9, "repeat", false),
		"a newer release":         {kindHandover + 1},
		"kind is unknown":         {kindEffects, 10},
		"JSON":                    {kindChange, '{'},
	} {
		p := position{end: 10, meta: new(Metadata)}
		if _, err := p.advance(&pb.Entry{Data: data}); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%q: got %v, want an error with %q", data, err, reason)
		}
	}
}

func confChangeData(t testing.TB, c change) []byte {
	conf := new(Metadata).confChange(c)
	conf.Context = mustJSON(c)
	data, err := proto.Marshal(conf)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

var learner = Member{Addr: Addr{"a", 1, 2}, ID: 1<<63 - 1}

func TestChangeCopiesTheMetadata(t *testing.T) {
	before := &Metadata{Members: []Member{{Addr: learner.Addr}}}
	p := position{meta: before}
	data := confChangeData(t, change{Put: &learner})
	found, err := p.advance(&pb.Entry{Index: new(uint64(7)), Type: pb.EntryConfChange.Enum(), Data: data})
	if err != nil || ID(found.confChange.GetNodeId()) != learner.ID {
		t.Fatalf("advance = %v, %v, want a ConfChange for node %d", found.confChange, err, learner.ID)
	}
	if want := (&Metadata{Members: []Member{learner}, Index: 7}); !reflect.DeepEqual(p.meta, want) {
		t.Errorf("got %+v, want %+v", p.meta, want)
	}
	if before.Members[0].ID != 0 {
		t.Error("the old metadata have changed")
	}
}

func TestPositionOfSnapshot(t *testing.T) {
	meta := &Metadata{Members: []Member{learner}, Shared: &Shared{Settings: map[string][]byte{"name": {0xff}}}}
	for _, c := range []struct {
		end  *uint64
		want position
	}{
		{nil, position{index: 5, term: 2, end: 30, handedOver: true, meta: meta}},
		{new(uint64(0)), position{index: 5, term: 2, meta: meta}},
		{new(uint64(20)), position{index: 5, term: 2, end: 20, meta: meta}},
	} {
		text := mustJSON(snapshotMeta{Metadata: meta, End: c.end})
		got, err := positionOf(wal.Snapshot{Index: 5, Term: 2, Offset: 30, Meta: text})
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("got %+v and %v, want %+v", got, err, c.want)
		}
	}
}

func FuzzPositionAdvance(f *testing.F) {
	f.Add(effects(12, "abc", true), false, false)
	f.Add(effects(10, "abc", false), false, true)
	f.Add(append([]byte{kindChange}, mustJSON(change{Remove: &learner.Addr, Shared: new(Shared)})...), false, false)
	f.Add(confChangeData(f, change{Put: &learner}), true, false)
	f.Fuzz(func(t *testing.T, data []byte, isConfChange, newTerm bool) {
		before := &Metadata{Members: []Member{learner}}
		p := position{end: 10, partial: 2, meta: before}
		e := &pb.Entry{Data: data}
		begin := p.end + p.partial
		if isConfChange {
			e.Type = pb.EntryConfChange.Enum()
		}
		if newTerm {
			e.Term, begin = new(uint64(1)), p.end
		}
		found, err := p.advance(e)
		if p.end+p.partial != begin+uint64(len(found.effects)) || p.end < 10 {
			t.Errorf("position = %+v (error %v), want it %d bytes after %d, with end >= 10",
				p, err, len(found.effects), begin)
		}
		if !reflect.DeepEqual(before, &Metadata{Members: []Member{learner}}) {
			t.Errorf("the old metadata have become %+v", before)
		}
	})
}
