package quorum

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sigrun/internal/quorum/wal"
)

// The data of a normal entry is empty for the first entry of a term. Otherwise its first byte is its kind:
//
//	kindEffects, kindPartial  the offset of the first effect, in 8 bytes, little-endian; then bytes of the feed
//	kindChange                a change, in JSON; one with a Mark changes the history instead of the metadata
//	kindHandover              nothing more
//
// A change of Raft's voters or learners is stored in the Context of a ConfChange entry instead.
const (
	kindEffects  byte = 1 + iota // effects that complete an atomic unit of the feed
	kindPartial                  // part of a unit that a later entry of this term must complete
	kindChange                   // a metadata change
	kindHandover                 // the leader has dropped its lease and serves no more in this term
)

const effectsHeaderSize = 1 + 8

// effectsEntry returns the data of an entry for the concatenation of parts.
func effectsEntry(offset uint64, parts [][]byte, whole bool) []byte {
	size := effectsHeaderSize
	for _, part := range parts {
		size += len(part)
	}
	data := append(make([]byte, 0, size), kindPartial)
	if whole {
		data[0] = kindEffects
	}
	data = binary.LittleEndian.AppendUint64(data, offset)
	for _, part := range parts {
		data = append(data, part...)
	}
	return data
}

// entryEffects is a decoded entry of kindEffects or kindPartial.
type entryEffects struct {
	offset uint64
	bytes  []byte
	whole  bool
}

// effectsIn returns the effects of e. For an entry of another kind the result is zero, with nil bytes.
func effectsIn(e *pb.Entry) entryEffects {
	data := e.GetData()
	hasHeader := e.GetType() == pb.EntryNormal && len(data) >= effectsHeaderSize
	if !hasHeader || data[0] != kindEffects && data[0] != kindPartial {
		return entryEffects{}
	}
	return entryEffects{binary.LittleEndian.Uint64(data[1:]), data[effectsHeaderSize:], data[0] == kindEffects}
}

func (e entryEffects) end() uint64 { return e.offset + uint64(len(e.bytes)) }

// mustJSON encodes one of this package's types, all of which can be encoded.
func mustJSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic("BUG: quorum: " + err.Error())
	}
	return text
}

// position is a place in the log, with the state that results from the entries up to there.
type position struct {
	index, term uint64
	end         uint64 // the offset after the last complete atomic unit of the feed
	partial     uint64 // bytes after end that a later entry has to complete
	handedOver  bool   // no lease is left: the last entry is of kindHandover, or there is none
	meta        *Metadata
	terms       []Term // the most recent terms, oldest first; see History
}

func (p *position) sharedVersion() SharedVersion {
	version := SharedVersion{Recoveries: len(p.meta.Replaces), Term: p.term}
	if p.meta.Shared != nil {
		version.Index = p.meta.Shared.Index
	}
	return version
}

// content is the payload of an entry, which the caller of position.advance has to apply.
type content struct {
	effects    []byte         // feed bytes, starting at the previous position's end + partial
	confChange *pb.ConfChange // nil for most entries
}

var (
	errEntryKind    = errors.New("its kind is unknown; a newer release of Sigrun may have written it")
	errOtherHistory = errors.New("it belongs to another history")
)

// advance moves p over the next entry.
func (p *position) advance(e *pb.Entry) (c content, err error) {
	beginsTerm := e.GetTerm() != p.term
	p.index, p.term, p.handedOver = e.GetIndex(), e.GetTerm(), false
	if beginsTerm {
		p.partial = 0 // drop the unit that the previous leader left incomplete
		p.beginTerm()
	}
	switch data, effects := e.GetData(), effectsIn(e); {
	case e.GetType() == pb.EntryConfChange:
		c.confChange = new(pb.ConfChange)
		if err = proto.Unmarshal(data, c.confChange); err == nil {
			err = p.change(c.confChange.GetContext())
		}
	case len(data) == 0:
	case effects.bytes != nil:
		c.effects = effects.bytes
		err = p.extend(effects.offset, len(effects.bytes), effects.whole)
	case data[0] == kindChange:
		err = p.change(data[1:])
	case data[0] == kindHandover:
		p.handedOver = true
	default:
		err = errEntryKind
	}
	if err != nil {
		return content{}, fmt.Errorf("entry %d of the group's log: %w", p.index, err)
	}
	return c, nil
}

func (p *position) extend(offset uint64, size int, whole bool) error {
	if want := p.end + p.partial; offset != want {
		return fmt.Errorf("%w: it begins at offset %d instead of %d", errOtherHistory, offset, want)
	}
	p.partial += uint64(size)
	if whole {
		p.end += p.partial
		p.partial = 0
	}
	return nil
}

func (p *position) change(text []byte) error {
	var c change
	if err := json.Unmarshal(text, &c); err != nil {
		return err
	}
	if c.Mark != 0 {
		p.markTerm(c.Mark)
	} else {
		p.meta = p.meta.with(c, p.index)
	}
	return nil
}

// snapshotMeta is the content of wal.Snapshot.Meta, in JSON.
type snapshotMeta struct {
	*Metadata
	// End is the offset after the snapshot's log entry. The snapshot's data may reach a later offset. End is nil in a
	// group's first snapshot, where the log begins at wal.Snapshot.Offset.
	End   *uint64 `json:",omitempty"`
	Terms []Term  `json:",omitempty"`
}

// positionOf returns the log position of a snapshot. Replay continues with the next entry.
func positionOf(s wal.Snapshot) (position, error) {
	meta := snapshotMeta{Metadata: new(Metadata)}
	if s.Index == 0 {
		return position{meta: meta.Metadata}, nil
	}
	if err := json.Unmarshal(s.Meta, &meta); err != nil {
		return position{}, fmt.Errorf("the metadata of the group's snapshot: %w", err)
	}
	p := position{index: s.Index, term: s.Term, end: s.Offset, meta: meta.Metadata, terms: meta.Terms}
	if meta.End != nil {
		p.end = *meta.End
	} else {
		p.handedOver = true // a new group has had no lease
	}
	return p, nil
}
