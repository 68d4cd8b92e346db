package index

import (
	"math"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/dict"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/sys/offheap"
)

// DocTable finds the documents of an index by key and by id. A Snapshot has a shallow copy, which answers as of the
// time of the snapshot.
type DocTable struct {
	heap  *offheap.Heap
	lock  *sync.RWMutex // the index's lock; only for assertions
	byKey dict.Dict
	byID  idMap // record references; Metadata describes the encoding
	norms idMap

	last uint64 // the highest visible id
	past *past  // nil, unless the table belongs to a snapshot that has paused
}

// Len is the number of documents.
func (t *DocTable) Len() int {
	if t.past != nil {
		return t.past.documents
	}
	return t.byKey.Len()
}

// ByID returns the document with that id, or the zero Doc.
func (t *DocTable) ByID(id uint64) Doc {
	word := t.byID.Get(t.heap, id)
	d := t.at(offheap.Ref(word % (1 << offheap.RefBits)))
	isRetired := word>>retiredBit == 1
	if id > t.last || isRetired && t.retiredID(d.Key()) != id {
		return Doc{}
	}
	return d
}

// retiredID returns the id that key had in the table's snapshot, if that document has since been changed or deleted, or
// else 0.
func (t *DocTable) retiredID(key []byte) uint64 {
	if t.past == nil {
		return 0
	}
	return t.past.retired[string(key)]
}

// ByKey returns the document of a key, or the zero Doc.
func (t *DocTable) ByKey(key []byte) Doc {
	assertReadable(t.lock)
	var pos dict.Pos
	if t.byKey.Find(t.heap, dict.Hash(key), key, &pos) {
		if d := t.at(pos.Ref()); d.ID() <= t.last {
			return d
		}
	}
	return t.ByID(t.retiredID(key))
}

// Next returns the first id >= id that is in use, or postings.End. The id may belong to a deleted document that is kept
// only for another snapshot.
func (t *DocTable) Next(id uint64) uint64 {
	if id, word := t.byID.Next(t.heap, id); word != 0 && id <= t.last {
		return id
	}
	return postings.End
}

// All yields the documents by ascending id. The caller may remove the current one.
func (t *DocTable) All(yield func(Doc) bool) {
	for id := t.Next(1); id != postings.End; id = t.Next(id + 1) {
		if d := t.ByID(id); d.Exists() && !yield(d) {
			return
		}
	}
}

// Prefetch starts loading the record of a document.
func (t *DocTable) Prefetch(id uint64) { dict.PrefetchRef(t.heap, t.ref(id)) }

func (t *DocTable) ref(id uint64) offheap.Ref {
	return offheap.Ref(t.byID.Get(t.heap, id) % (1 << offheap.RefBits))
}

func (t *DocTable) at(ref offheap.Ref) Doc {
	if ref == 0 {
		return Doc{}
	}
	rec := dict.At(t.heap, ref)
	return Doc{rec, rec.Value()}
}

// add stores a copy of a record, whose key and id are new.
func (t *DocTable) add(key, record []byte) offheap.Ref {
	shape := dict.Shape{Kind: dict.KindRaw, Len: len(record), Expiry: -1}
	ref, value := dict.NewRecord(t.heap, offheap.Records, shape, key)
	copy(value, record)
	invariant.Assert(t.ref(t.at(ref).ID()) == 0, "a document's id is not its own")
	t.byKey.Insert(t.heap, dict.Hash(key), ref)
	t.mapID(ref)
	return ref
}

// remove frees the record of d. With retire it leaves that in the map of ids, where only snapshots find it.
func (t *DocTable) remove(d Doc, retire bool) {
	var pos dict.Pos
	found := t.byKey.Find(t.heap, dict.Hash(d.Key()), d.Key(), &pos)
	invariant.Assert(found && pos.Ref() == t.ref(d.ID()), "a document's key and id lead to different records")
	ref := pos.Ref()
	t.byKey.Delete(t.heap, &pos)
	t.setNorm(d.ID(), NoNorm)
	if retire {
		t.byID.Set(t.heap, d.ID(), uint64(ref)|1<<retiredBit)
		return
	}
	t.byID.Set(t.heap, d.ID(), 0)
	t.heap.Free(ref, offheap.Records)
}

// setExpiry changes the expiry of d in place.
func (t *DocTable) setExpiry(d Doc, expiry clock.UnixMilli, snapshots *Snapshots) {
	if d.metadata().Expiry == expiry {
		return
	}
	handedOver := snapshots.keepExpiry(d)
	le.PutUint64(d.b[atExpiry:], uint64(expiry))
	if !handedOver {
		t.mapID(t.ref(d.ID()))
		return
	}
	// Drop the packed metadata and the norm. Otherwise snapshots would trust them, and miss their saved expiry.
	t.byID.Set(t.heap, d.ID(), uint64(t.ref(d.ID())))
	t.setNorm(d.ID(), NoNorm)
}

// Metadata is what it takes to count and to score a document. Most documents have no expiry, a score of 1 and small
// counts. Their metadata fits beside the reference in the map of ids, so a query reads that map in order and touches
// no record:
//
//	| packed: 1 bit | length | highest frequency: 9 bits | reference |
//
// A packed word is valid for every snapshot that sees its id, and so is a Norm. An unpacked word holds only the
// reference, plus retiredBit for a deleted document that a snapshot still needs.
type Metadata struct {
	Expiry  clock.UnixMilli // when the key expires, or document.Never
	Score   float64         // the document's own weight
	Length  uint32          // the weighted number of words
	MaxFreq uint32          // the weighted count of the most frequent term
}

const (
	freqShift   = offheap.RefBits
	lengthShift = freqShift + 9
	packedBit   = 63
	retiredBit  = 62
)

func (d Doc) metadata() Metadata {
	return Metadata{
		Expiry:  clock.UnixMilli(le.Uint64(d.b[atExpiry:])),
		Score:   float64(math.Float32frombits(le.Uint32(d.b[atScore:]))),
		Length:  le.Uint32(d.b[atLength:]),
		MaxFreq: le.Uint32(d.b[atMaxFreq:]),
	}
}

func usualMetadata(length, maxFreq uint32) Metadata {
	return Metadata{Expiry: document.Never, Score: 1, Length: length, MaxFreq: maxFreq}
}

func unpack(word uint64) Metadata {
	return usualMetadata(uint32(word%(1<<packedBit)>>lengthShift), uint32(word%(1<<lengthShift)>>freqShift))
}

// mapID puts a document into the map of ids, with its metadata if that fits.
func (t *DocTable) mapID(ref offheap.Ref) {
	d := t.at(ref)
	m := d.metadata()
	word := uint64(ref) | uint64(m.MaxFreq)<<freqShift | uint64(m.Length)<<lengthShift | 1<<packedBit
	if unpack(word) != m {
		word = uint64(ref)
	}
	t.byID.Set(t.heap, d.ID(), word)
	t.setNorm(d.ID(), d.norm())
}

// Metadata returns the metadata of a document. If there is none with that id, Expiry is math.MinInt64, so it looks
// expired.
func (t *DocTable) Metadata(id uint64) Metadata {
	switch word := t.byID.Get(t.heap, id); {
	case word == 0 || id > t.last:
		return noMetadata
	case word>>packedBit != 0:
		return unpack(word)
	case t.past == nil && word>>retiredBit == 0:
		return t.at(offheap.Ref(word)).metadata()
	}
	return t.pastMetadata(id)
}

var noMetadata = Metadata{Expiry: math.MinInt64}

// pastMetadata returns a document's metadata as of the table's snapshot, even if the document has changed since.
func (t *DocTable) pastMetadata(id uint64) Metadata {
	d := t.ByID(id)
	if !d.Exists() {
		return noMetadata
	}
	m := d.metadata()
	if expiry, changed := t.past.expiries[id]; changed {
		m.Expiry = expiry
	}
	return m
}
