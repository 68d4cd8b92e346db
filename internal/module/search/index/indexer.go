package index

import (
	"errors"
	"math"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/value"
)

// indexer puts one document into an index. It is scratch space, which all indexes share because there may be thousands
// of them.
type indexer struct {
	index     *Index
	extractor extractor
	analyzer  analyzer
}

var indexers = sync.Pool{New: func() any { return new(indexer) }}

func newIndexer(x *Index, limit MemoryLimit) *indexer {
	w := indexers.Get().(*indexer)
	w.index = x
	w.analyzer.tokenizer.Separators = x.schema.Text.Separators
	w.analyzer.lookahead.Separators = x.schema.Text.Separators
	w.extractor.limit = limit
	w.extractor.source.Indexing = true
	return w
}

// release returns w to the pool, unless a huge document has inflated it.
func (w *indexer) release() {
	const maxPooled = 1 << 16
	e, a := &w.extractor, &w.analyzer
	if max(len(e.values), len(e.record), a.position, cap(a.buf)) <= maxPooled {
		indexers.Put(w)
	}
}

var (
	errNotAdmitted = errors.New("the key has another type, or fails the filter")
	errOverLimit   = errors.New("the document needs too much memory")
)

// Accepts reports whether Put would make a document of o. It changes nothing.
func (x *Index) Accepts(o value.Object, now clock.UnixMilli, limit MemoryLimit) (accepted bool) {
	x.Health.try(func() { accepted = newIndexer(x, limit).dryRun(o, now) == nil })
	return accepted
}

// Fits reports whether limit is enough to index o, or to find that it is no document. It changes nothing.
func (x *Index) Fits(o value.Object, now clock.UnixMilli, limit MemoryLimit) (fits bool) {
	x.Health.try(func() { fits = newIndexer(x, limit).dryRun(o, now) != errOverLimit })
	return fits
}

// Reject leaves the document of a key out, and counts that as a failure.
func (x *Index) Reject(key []byte, why error) {
	x.Stats.Failures.add(why, key)
	x.Delete(key)
}

// Put makes the index agree with o, whose key it covers, as of now. The document is left out if it
// has another type, fails the filter, or has a value that does not suit its field. If it needs more memory than limit,
// Put changes nothing and returns false.
func (x *Index) Put(o value.Object, now clock.UnixMilli, limit MemoryLimit) (fits bool) {
	assertLocked(&x.RWMutex)
	if x.Health.try(func() { fits = newIndexer(x, limit).put(o, now) }) {
		return fits
	}
	if !x.Health.Disabled() {
		x.sweeper.dead += termBytes // the failed document may have left postings
		x.Stats.Failures.add(errPanicked, o.Rec.Key())
		x.Delete(o.Rec.Key())
	}
	return true
}

func (f *Failures) add(reason error, key []byte) {
	*f = Failures{Count: f.Count + 1, Reason: reason.Error(), Key: string(key)}
}

// open starts reading o, and reports whether it has the right type and passes the filter.
func (w *indexer) open(o value.Object, now clock.UnixMilli) bool {
	s := w.index.schema
	return w.extractor.source.Open(o, s.JSON, now) && w.extractor.admits(s, o.Rec.Key())
}

// dryRun returns what would keep o out of the index, or nil. It releases w.
func (w *indexer) dryRun(o value.Object, now clock.UnixMilli) error {
	defer w.release()
	if !w.open(o, now) {
		return errNotAdmitted
	}
	if _, err := w.extractor.extract(w.index.schema); err != nil {
		return err
	}
	if !w.withinLimit(o.Rec.Key()) {
		return errOverLimit
	}
	_, err := w.extractor.encode(w.index.schema)
	return err
}

// put implements Index.Put, which recovers its panics. It releases w.
func (w *indexer) put(o value.Object, now clock.UnixMilli) (fits bool) {
	defer w.release()
	x, key := w.index, o.Rec.Key()
	if !w.open(o, now) {
		x.Delete(key)
		return true
	}

	doc, atFault, err := w.update(key)
	if err == errOverLimit {
		return false
	}
	if err != nil {
		x.Stats.Failures.add(err, key)
		if atFault != nil {
			x.Fields[atFault.Number].Failures.add(err, key)
		}
		x.Delete(key)
		return true
	}

	expiry := clock.UnixMilli(document.Never)
	if o.Rec.HasExpiry() {
		expiry = o.Rec.Expiry()
	}
	x.Docs.setExpiry(doc, expiry, &x.Snapshots)
	doc.rec.SetEpoch(x.epoch)
	return true
}

// update indexes the open document under a new id, unless its values are indexed already.
func (w *indexer) update(key []byte) (_ Doc, atFault *schema.Field, err error) {
	x, e := w.index, &w.extractor
	if atFault, err = e.extract(x.schema); err != nil {
		return Doc{}, atFault, err
	}
	old := x.Docs.ByKey(key)
	fingerprint := e.fingerprint(x.schema)
	if old.Exists() && le.Uint64(old.b[atFingerprint:]) == fingerprint {
		return old, nil, nil
	}
	if !w.withinLimit(key) {
		return Doc{}, nil, errOverLimit
	}
	if atFault, err = e.encode(x.schema); err != nil {
		return Doc{}, atFault, err
	}

	x.Stats.LastID++
	id := x.Stats.LastID
	a := &w.analyzer
	a.analyze(x, e, id)

	e.record = a.spans.appendTo(e.record, x.schema)
	le.PutUint64(e.record, id)
	le.PutUint64(e.record[atFingerprint:], fingerprint)
	le.PutUint32(e.record[atScore:], math.Float32bits(float32(e.score)))
	le.PutUint32(e.record[atLength:], saturate(a.length))
	le.PutUint32(e.record[atMaxFreq:], saturate(a.maxFreq))
	le.PutUint32(e.record[atFootprint:], saturate(a.footprint))
	return w.replace(old, key, id), nil, nil
}

func saturate(n uint64) uint32 { return uint32(min(n, math.MaxUint32)) }

// replace stores the open document, whose postings have that id, in the place of old, which may be zero.
func (w *indexer) replace(old Doc, key []byte, id uint64) Doc {
	x := w.index
	x.Health.changing = true
	for _, f := range x.schema.Fields {
		if f.Type == schema.Vector {
			w.replaceVectors(f, old, id)
		}
	}
	var garbage int64
	if old.Exists() {
		x.Snapshots.resumePoints.renumber(old.ID(), id, x.Snapshots.readers.Any())
		garbage = old.footprint()
		x.remove(old)
	}

	doc := x.insert(key, w.extractor.record)
	x.sweeper.assist(x, garbage) // after insert, or the sweep would drop the new postings
	x.sweeper.assist(x, doc.footprint())
	x.Health.changing = false
	return doc
}

// replaceVectors replaces the vectors that old has in a field by those of the open document, and adds their handle to
// its record.
func (w *indexer) replaceVectors(f *schema.Field, old Doc, id uint64) {
	e := &w.extractor
	vectors := w.index.Fields[f.Number].Vectors
	values := e.valuesOf(f)
	handle := w.index.saver.release(old, f)
	switch {
	case len(values) == 0:
		if handle != 0 {
			vectors.Delete(handle)
		}
		return
	case handle != 0:
		handle = vectors.Update(handle, id, values[0].Bytes)
	default:
		handle = vectors.Add(id, values[0].Bytes)
	}
	e.record = appendCell(e.record, f.Number, cellHandle, le.AppendUint32(e.scratch[:0], uint32(handle)))
}
