package index

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/schema"
)

// Saved content is, in uvarints and strings with their lengths:
//
//	last id | vector fields | for each term dictionary: (block, term)…, "" | (record, key)…, "" | orphans, 0
//
// Save locks the index for one slice at a time, and still needs no copy. It writes the documents
// last, and only those that are older than its start. Such a document was there all the time, so
// all its postings and vectors are in the file. Postings of other documents count as deleted.

// saver is the state of a running Save.
type saver struct {
	x       *Index
	w       io.Writer
	lastID  uint64
	buf     []byte
	orphans []byte // id, field and handle of saved vectors whose documents have gone since
}

var errGone = errors.New("the index was dropped or disabled")

// Signature is equal for indexes that make the same content of the same keys.
func (x *Index) Signature() string {
	s := x.schema.Clone()
	for i, f := range s.Fields {
		plain := *f
		plain.Vector.Epsilon = 0 // Epsilon only affects queries, and RDB files may lack it
		s.Fields[i] = &plain
	}
	return fmt.Sprintf("%q %v %q", s.Name, x.options, s.Words())
}

// Version grows whenever Save has something new to write: a changed document, or a vector that has joined its graph.
func (x *Index) Version() uint64 { return x.Stats.Changes<<24 - uint64(x.Backlog()) }

// Save writes the content while the index stays in use, and returns its signature. The caller holds no lock. Only one
// Save may run at a time.
func (x *Index) Save(w io.Writer) (signature string, err error) {
	x.Lock()
	s := &saver{x: x, w: w, lastID: x.Stats.LastID}
	x.saver = s
	signature = x.Signature()
	termDicts := fixedTermDicts + len(x.Fields)
	var snapshots []*knn.Snapshot
	for vectors := range x.vectorIndexes {
		snapshots = append(snapshots, vectors.Freeze())
	}
	x.Unlock()

	_, err = w.Write(binary.AppendUvarint(nil, s.lastID))
	for _, snapshot := range snapshots {
		if err == nil {
			err = snapshot.Save(w)
		}
		snapshot.Release()
	}
	for i := 0; i < termDicts && err == nil; i++ {
		err = s.terms(i)
	}
	if err == nil {
		err = s.documents()
	}

	x.Lock()
	x.saver = nil
	x.Unlock()
	if err == nil {
		_, err = w.Write(append(s.orphans, 0))
	}
	return signature, err
}

// release returns the handle that d, which may be zero, is about to give up. A running Save notes it as an orphan.
// s may be nil.
func (s *saver) release(d Doc, f *schema.Field) knn.Handle {
	if !d.Exists() {
		return 0
	}
	handle := d.Handle(f)
	if s != nil && handle != 0 && d.ID() <= s.lastID {
		s.orphans = binary.AppendUvarint(s.orphans, d.ID())
		s.orphans = binary.AppendUvarint(s.orphans, uint64(f.Number))
		s.orphans = binary.AppendUvarint(s.orphans, uint64(handle))
	}
	return handle
}

// saveSliceBytes is about how much is saved under one lock, and loaded between two requests for room.
const saveSliceBytes = 64 << 10

// pair appends two length-prefixed strings and reports whether the buffer has reached saveSliceBytes.
func (s *saver) pair(a, b []byte) (full bool) {
	s.buf = append(binary.AppendUvarint(s.buf, uint64(len(a))), a...)
	s.buf = append(binary.AppendUvarint(s.buf, uint64(len(b))), b...)
	return len(s.buf) >= saveSliceBytes
}

// section calls fill under the lock until it is done, and writes its pairs without the lock.
func (s *saver) section(fill func() (done bool)) (err error) {
	for done := false; !done && err == nil; s.buf = s.buf[:0] {
		done, err = s.slice(fill)
		if err != nil {
			return err
		}
		if done {
			s.buf = append(s.buf, 0)
		}
		_, err = s.w.Write(s.buf)
	}
	return err
}

func (s *saver) slice(fill func() (done bool)) (done bool, err error) {
	s.x.RLock()
	defer s.x.RUnlock()
	if s.x.freeing || s.x.Health.Disabled() {
		return false, errGone
	}
	if !s.x.Health.panics.Try(s.x.Health.label, func() { done = fill() }) {
		return false, errPanicked
	}
	return done, nil
}

func (s *saver) terms(i int) error {
	var term, block []byte
	var saved uint64 // the last id of term that is written
	return s.section(func() bool {
		for text, t := range s.x.termDict(i).From(s.x.Heap, term) {
			if !slices.Equal(text, term) {
				term, saved = append(term[:0], text...), 0
			}
			for saved < s.lastID {
				var last uint64
				block, last = t.EncodeBlock(block[:0], s.x.Heap, saved+1)
				if last == 0 {
					break
				}
				saved = last
				if s.pair(block, text) {
					return false
				}
			}
		}
		return true
	})
}

func (s *saver) documents() error {
	id := uint64(0)
	return s.section(func() bool {
		for id = s.x.Docs.Next(id + 1); id <= s.lastID; id = s.x.Docs.Next(id + 1) {
			if d := s.x.Docs.ByID(id); d.Exists() && s.pair(d.b, d.Key()) {
				return false
			}
		}
		return true
	})
}

// maxSavedID bounds the table of ids, which grows with the highest one. Indexing the keys again
// starts from 1.
const maxSavedID = 1 << 36

var errUnusable = errors.New("the content of an index cannot be used")

// loader reads saved content and keeps its first error.
type loader struct {
	r    *bufio.Reader
	size int64 // size of the input, which bounds the length of a string
	a, b []byte
	err  error
}

func (l *loader) uint() (n uint64) {
	if l.err == nil {
		n, l.err = binary.ReadUvarint(l.r)
	}
	return n
}

func (l *loader) bytes(dst []byte) []byte {
	n := l.uint()
	if n > uint64(l.size) {
		l.err = io.ErrUnexpectedEOF
	}
	if l.err == nil {
		dst = slices.Grow(dst[:0], int(n))[:n]
		_, l.err = io.ReadFull(l.r, dst)
	}
	return dst
}

// pair reads the next strings into a and b, unless the section ends.
func (l *loader) pair() bool {
	l.a = l.bytes(l.a)
	if len(l.a) == 0 {
		return false
	}
	l.b = l.bytes(l.b)
	return l.err == nil
}

// Load fills a new index with what Save wrote for the same signature. The caller verifies a
// checksum first. size bounds what r has, in bytes. After an error the index may only be freed.
// The caller holds no lock.
//
// Before it reads need more bytes, Load accounts for what it has stored, and calls makeRoom with the index locked. An
// error from that ends the load. makeRoom may be nil.
func (x *Index) Load(r io.Reader, size int64, makeRoom func(need int64) error) (err error) {
	x.Lock()
	defer x.Unlock()
	if makeRoom != nil {
		r = roomMaker{r, x, makeRoom}
	}
	l := &loader{r: bufio.NewReaderSize(r, saveSliceBytes), size: size}
	if !x.Health.change(func() { err = l.fill(x) }) {
		err = errPanicked
	}
	x.freeing = err != nil
	return err
}

// roomMaker is the input of a Load that has to make room.
type roomMaker struct {
	r        io.Reader
	x        *Index
	makeRoom func(need int64) error
}

// Read implements io.Reader.
func (m roomMaker) Read(p []byte) (int, error) {
	m.x.Metrics.update(m.x)
	if err := m.makeRoom(int64(len(p))); err != nil {
		return 0, err
	}
	return m.r.Read(p)
}

func (l *loader) fill(x *Index) error {
	x.Stats.LastID = l.uint()
	if x.Stats.LastID > maxSavedID {
		return errUnusable
	}
	for i, p := range x.Fields {
		if p.Vectors != nil && l.err == nil {
			p.Vectors.Free()
			p.Vectors = nil // the metrics are updated during the load
			options := vectorOptions(x, x.schema.Fields[i])
			p.Vectors, l.err = knn.Load(x.Heap, options, l.r)
		}
	}
	for i := 0; x.termDict(i) != nil; i++ {
		for l.pair() {
			t := x.termDict(i).Intern(x.Heap, l.b)
			x.Stats.Records -= int64(t.Len())
			l.err = t.AppendBlock(x.Heap, l.a, x.Stats.LastID)
			x.Stats.Records += int64(t.Len())
		}
	}
	for l.pair() {
		if x.Docs.ByKey(l.b).Exists() {
			return errUnusable
		}
		x.insert(l.b, l.a)
	}
	for id := l.uint(); id != 0 && l.err == nil; id = l.uint() {
		field := l.uint()
		handle := l.uint()
		if l.err == nil && !x.Docs.ByID(id).Exists() {
			x.Fields[field].Vectors.Delete(knn.Handle(handle))
		}
	}
	if x.Stats.LastID > uint64(x.Docs.Len()) {
		x.sweeper.dead = x.Stats.Footprint + 1 // the amount of garbage is unknown, so force a sweep
	}
	if l.err != nil {
		return l.err
	}
	return checker{x}.vectors()
}
