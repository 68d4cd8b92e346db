package index

import (
	"encoding/binary"
	"errors"
	"math"
	"sync"

	"sigrun/internal/base/invariant"
	"sigrun/internal/ds/btree"
	"sigrun/internal/ds/dict"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// workspace is the scratch space of Put. Indexes share it, since there may be thousands of them.
type workspace struct {
	draft draft
	words analyzer
}

var workspaces = sync.Pool{New: func() any { return new(workspace) }}

func takeWorkspace(room Room) *workspace {
	w := workspaces.Get().(*workspace)
	w.draft.room = room
	w.draft.source.Indexing = true
	return w
}

// returnWorkspace clears *w. It lets go of the room that a huge document needed.
func returnWorkspace(w **workspace) {
	const many = 1 << 16
	if d, a := &(*w).draft, &(*w).words; max(len(d.values), len(d.record), a.position, cap(a.buf)) <= many {
		workspaces.Put(*w)
	}
	*w = nil
}

// Accepts reports whether Put would make a document of o. Like Fits, it changes nothing.
func (x *Index) Accepts(o value.Object, now int64, room Room) (accepted bool) {
	x.Health.try(func() { accepted = rehearse(x, o, now, room) == nil })
	return accepted
}

// Fits reports whether room is enough to index o, or to find that it is no document. x is locked.
func Fits(x *Index, o value.Object, now int64, room Room) (fits bool) {
	x.Health.try(func() { fits = rehearse(x, o, now, room) != errNoRoom })
	return fits
}

var (
	errNotAdmitted = errors.New("the key has another type, or fails the filter")
	errTooLarge    = errors.New("The document is too large to index in the available memory")
)

// rehearse returns what would keep o out of the index, or nil.
func rehearse(x *Index, o value.Object, now int64, room Room) error {
	x.work = takeWorkspace(room)
	defer returnWorkspace(&x.work)
	d := &x.work.draft
	if !d.source.Open(o, x.schema.JSON, now) || !d.admits(x.schema, o.Rec.Key()) {
		return errNotAdmitted
	}
	if _, err := d.gather(x.schema); err != nil {
		return err
	}
	if !draftFits(x, o.Rec.Key()) {
		return errNoRoom
	}
	_, err := d.encode(x.schema)
	return err
}

// RejectTooLarge leaves the document of a key out of a locked index, and counts that as a failure.
func RejectTooLarge(x *Index, key []byte) {
	x.Stats.Failures.add(errTooLarge, key)
	x.Delete(key)
}

// Put makes the index agree with o, whose key it covers, as of now in Unix milliseconds. The
// document is left out if it has another type, fails the filter, or has a value that does not fit.
// If it needs more than room, Put changes nothing and returns false.
func (x *Index) Put(o value.Object, now int64, room Room) (fits bool) {
	assertLocked(x)
	if x.Health.try(func() { fits = put(x, o, now, room) }) {
		return fits
	}
	if !x.Health.Disabled() {
		x.sweeper.dead += termBytes // it may have left postings
		x.Stats.Failures.add(errPanicked, o.Rec.Key())
		x.Delete(o.Rec.Key())
	}
	return true
}

func (f *Failures) add(reason error, key []byte) {
	*f = Failures{Count: f.Count + 1, Reason: reason.Error(), Key: string(key)}
}

func put(x *Index, o value.Object, now int64, room Room) (fits bool) {
	x.work = takeWorkspace(room)
	defer returnWorkspace(&x.work)
	d, key := &x.work.draft, o.Rec.Key()
	if !d.source.Open(o, x.schema.JSON, now) || !d.admits(x.schema, key) {
		x.Delete(key)
		return true
	}
	doc, f, err := x.update(key)
	if err == errNoRoom {
		return false
	}
	if err != nil {
		x.Stats.Failures.add(err, key)
		if f != nil {
			x.Parts[f.Number].Failures.add(err, key)
		}
		x.Delete(key)
		return true
	}
	expiry := int64(document.Never)
	if o.Rec.HasExpiry() {
		expiry = o.Rec.Expiry()
	}
	if doc.figures().Expiry != expiry {
		le.PutUint64(doc.b[atExpiry:], uint64(expiry))
		x.enlist(x.ref(doc.ID()))
	}
	doc.rec.SetEpoch(x.epoch)
	return true
}

// update indexes the draft's source, unless its values are indexed already.
func (x *Index) update(key []byte) (_ Doc, atFault *schema.Field, err error) {
	d := &x.work.draft
	if atFault, err = d.gather(x.schema); err != nil {
		return Doc{}, atFault, err
	}
	old, fingerprint := x.Find(key), d.fingerprint(x.schema)
	if old.Exists() && le.Uint64(old.b[atFingerprint:]) == fingerprint {
		return old, nil, nil
	}
	if !draftFits(x, key) {
		return Doc{}, nil, errNoRoom
	}
	if atFault, err = d.encode(x.schema); err != nil {
		return Doc{}, atFault, err
	}
	x.Stats.LastID++
	id := x.Stats.LastID
	length, maxFreq := x.work.words.addDraft(x, id)
	le.PutUint64(d.record, id)
	le.PutUint64(d.record[atFingerprint:], fingerprint)
	le.PutUint32(d.record[atScore:], math.Float32bits(float32(d.score)))
	le.PutUint32(d.record[atLength:], length)
	le.PutUint32(d.record[atMaxFreq:], maxFreq)
	le.PutUint32(d.record[atFootprint:], uint32(min(x.work.words.footprint, math.MaxUint32)))
	return x.replace(old, key, id), nil, nil
}

// replace puts the draft, whose terms are posted under id, in the place of old, which may be zero.
func (x *Index) replace(old Doc, key []byte, id uint64) Doc {
	x.Health.changing = true
	x.moveVectors(old, id)
	var retired int64
	if old.Exists() {
		x.bookmarks.renumber(old.ID(), id)
		retired = x.retire(old)
	}
	doc := x.insert(key, x.work.draft.record)
	x.sweeper.payFor(x, retired) // only now, or the sweep would take the new postings for dead
	x.sweeper.payFor(x, doc.footprint())
	x.Health.changing = false
	return doc
}

// moveVectors replaces the vectors of old, which may be zero, by those of the draft under id.
// With an id of 0 it only removes them.
func (x *Index) moveVectors(old Doc, id uint64) {
	for _, f := range x.schema.Fields {
		vectors := x.Parts[f.Number].Vectors
		if vectors == nil {
			continue
		}
		handle := x.saving.release(old, f)
		switch none := id == 0 || len(x.work.draft.valuesOf(f)) == 0; {
		case none && handle != 0:
			vectors.Delete(handle)
			continue
		case none:
			continue
		case handle != 0:
			handle = vectors.Update(handle, id, x.work.draft.valuesOf(f)[0].Bytes)
		default:
			handle = vectors.Add(id, x.work.draft.valuesOf(f)[0].Bytes)
		}
		d := &x.work.draft
		d.record = appendCell(d.record, f.Number, cellHandle, le.AppendUint32(d.scratch[:0], uint32(handle)))
	}
}

// release returns the handle that d, which may be zero, is about to give up. s may be nil.
func (s *saving) release(d Doc, f *schema.Field) knn.Handle {
	if !d.Exists() {
		return 0
	}
	h := d.Handle(f)
	if s != nil && h != 0 && d.ID() <= s.lastID {
		for _, n := range []uint64{d.ID(), uint64(f.Number), uint64(h)} {
			s.orphans = binary.AppendUvarint(s.orphans, n)
		}
	}
	return h
}

// insert copies a record into the tables and trees.
func (x *Index) insert(key, record []byte) Doc {
	r, b := dict.NewRecord(x.Heap, offheap.Records, dict.Shape{Kind: dict.KindRaw, Len: len(record), Expiry: -1}, key)
	copy(b, record)
	d := x.doc(r)
	invariant.Assert(d.ID() <= x.Stats.LastID && x.ref(d.ID()) == 0, "a document's id is not its own")
	x.byKey.Insert(x.Heap, dict.Hash(key), r)
	x.enlist(r)
	d.rec.SetEpoch(x.epoch)
	x.link(r, 1, (*btree.Tree).Insert)
	return d
}

// remove takes back insert.
func (x *Index) remove(d Doc) {
	var p dict.Pos
	found := x.byKey.Find(x.Heap, dict.Hash(d.Key()), d.Key(), &p)
	invariant.Assert(found && p.Ref() == x.ref(d.ID()), "a document's key and id lead to different records")
	r := p.Ref()
	x.link(r, -1, (*btree.Tree).Delete)
	x.byKey.Delete(x.Heap, &p)
	x.byID.Set(x.Heap, d.ID(), 0)
	x.Heap.Free(r, offheap.Records)
}

// link applies change to each tree entry of document r, and counts r with the given sign.
func (x *Index) link(r offheap.Ref, sign int64, change func(*btree.Tree, *offheap.Heap, uint64, offheap.Ref)) {
	d, s := x.doc(r), &x.Stats
	s.Changes++
	s.Length += uint64(sign * int64(d.figures().Length))
	s.Footprint += sign * d.footprint()
	s.DocBytes += sign * int64(d.rec.Size())
	for b := d.b[atCells:]; len(b) > 0; {
		field, kind, body, rest := nextCell(b)
		switch p, numbers := x.Parts[field], Numbers(body); {
		case kind == cellNumbers && !x.schema.Fields[field].Is(schema.NoIndex):
			s.Records += sign * int64(numbers.Len())
			for i := range numbers.Len() {
				change(&p.tree, x.Heap, btree.Key(numbers.At(i)), r)
			}
		case kind == cellDue:
			change(&x.due, x.Heap, btree.Key(numbers.At(0)), r)
		case kind == cellColumn:
			s.ColumnBytes += sign * int64(len(body))
		case kind == cellShape:
			s.ShapeBytes += sign * int64(len(body))
			p.Widest = max(p.Widest, numbers.At(1)-numbers.At(0))
		}
		b = rest
	}
}

// retire removes a document whose postings stay, and returns its footprint. The caller pays for
// sweeping that.
func (x *Index) retire(d Doc) (footprint int64) {
	footprint = d.footprint()
	x.remove(d)
	x.sweeper.dead += footprint
	return footprint
}

// Delete removes the document of a key, if there is one.
func (x *Index) Delete(key []byte) {
	assertLocked(x)
	x.Health.change(func() {
		if d := x.Find(key); d.Exists() {
			x.delete(d)
		}
	})
}

func (x *Index) delete(d Doc) {
	x.moveVectors(d, 0)
	x.sweeper.payFor(x, x.retire(d))
}

// BeginReconcile begins a check against the keyspace. Call Put for every key, and then Prune.
func (x *Index) BeginReconcile() { x.epoch ^= 1 }

// Prune removes the documents that Put has not seen since Doubt.
func (x *Index) Prune() {
	assertLocked(x)
	x.Health.change(func() {
		for d := range documents(x) {
			if d.rec.Epoch() != x.epoch {
				x.delete(d)
			}
		}
		assertConsistent(x)
	})
}

// Clear removes all content.
func (x *Index) Clear() {
	for !x.Free() {
	}
	x.Parts, x.Stats, x.sweeper, x.freeing = nil, Stats{}, sweeper{}, false
	x.SetSchema(x.schema)
}

// Free frees the vectors and a slice of the rest, and reports whether nothing is left. After
// the first call, the index may only be freed further. A disabled one only stops its goroutines.
func (x *Index) Free() (done bool) {
	assertLocked(x)
	if !x.freeing && !x.Health.Disabled() {
		assertConsistent(x)
	}
	x.freeing = true
	x.Health.change(x.bookmarks.clear)
	for _, p := range x.Parts {
		if p.Vectors != nil {
			p.Vectors.Stop()
		}
	}
	x.Health.change(func() { done = freeSome(x) })
	return done || x.Health.Disabled()
}

func freeSome(x *Index) (done bool) {
	for _, p := range x.Parts {
		if p.Vectors != nil {
			p.Vectors.Free()
			p.Vectors = nil
		}
	}
	left := 1024
	for id := x.Next(1); id != postings.End && left > 0; id, left = x.Next(id), left-1 {
		x.remove(x.Doc(id))
	}
	for i := 0; x.lexicon(i) != nil; i++ {
		for l := x.lexicon(i); l.Len() > 0 && left > 0; left-- {
			text, _ := l.First(x.Heap, nil)
			l.Delete(x.Heap, text)
		}
	}
	if left > 0 {
		x.byKey.Clear(x.Heap)
		x.Heap.Trim()
	}
	return left > 0
}
