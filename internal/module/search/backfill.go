package search

import (
	"bytes"
	"math"
	"slices"
	"sync/atomic"
	"unicode"
	"unicode/utf8"

	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// scan indexes the keys that are older than an index or than some of its fields, or that a load had
// no room for. The janitor advances it, and so may whoever has entered all shards.
type scan struct {
	pass  keyspace.Pass
	known int                      // the fields before this one are complete
	done  atomic.Uint64            // the bits of a share
	halt  atomic.Pointer[shortage] // nil unless the last attempt lacked memory

	hasShare bool         // a client has asked for it, so it gets Memory.scanShare
	grown    atomic.Int64 // the bytes that it has added to the index
}

// room is the room for the next document.
func (sc *scan) room(m Memory) index.Room {
	room := m.scanRoom()
	if sc.hasShare {
		room.Kept = max(room.Kept, min(m.scanShare()-max(sc.grown.Load(), 0), m.Spare()))
	}
	return room
}

// shortage is why a scan has halted.
type shortage struct {
	key  string // of the document that did not fit
	room int64  // the scan goes on once it has so many bytes
}

// newShortage notes that the document of a key does not fit into room. The next attempt waits for
// noticeably more, because looking at a document takes time.
func newShortage(key []byte, room index.Room) *shortage {
	return &shortage{string(key), max(room.Kept, 0) + max(room.Kept/8, minReserve)}
}

// inlineKeys is the size of a database that is scanned at once.
const inlineKeys = 256

func (s *Service) startScan(t *keyspace.Txn, ix *Index, known int) {
	if s.suspended || ix.Health.Disabled() {
		return
	}
	if slices.ContainsFunc(ix.Schema().Filter.Inputs, func(f *schema.Field) bool { return f != nil && f.Number >= known }) {
		known = 0 // the filter reads a new field, so it may admit other documents
	}
	if running := ix.scan.Load(); running != nil {
		known = min(known, running.known)
	}
	ix.Lock()
	if ix.deferred.clear(s) {
		known = 0 // the scan takes over the documents that are missing
	}
	ix.Unlock()
	ix.scan.Store(&scan{known: known, hasShare: true})
	if t.Database().Len() <= inlineKeys {
		s.finishScan(t, ix)
	}
}

// finishScan scans to the end, or until memory is short. t has entered all shards and selected the
// database of ix.
func (s *Service) finishScan(t *keyspace.Txn, ix *Index) {
	invariant.Assert(t.Locks.All() && t.DB() == ix.db, "a scan is finished without its shards or its database")
	for s.advance(t, ix) {
	}
}

// advance scans a few keys and reports whether it can go on.
func (s *Service) advance(t *keyspace.Txn, ix *Index) bool {
	sc := ix.scan.Load()
	if sc != nil && ix.Health.Disabled() {
		ix.scan.Store(nil)
		s.Scanned() // the queries that wait get its error
		return false
	}
	if sc == nil || sc.halted(s.Memory) != nil {
		return false
	}
	sc.halt.Store(nil)
	before, fits := sc.pass, true
	done := sc.pass.Next(t, func(o value.Object) {
		if !fits || !ix.Schema().Covers(o.Rec.Key()) {
			return
		}
		memory := s.Memory()
		room := sc.room(memory)
		var grown int64
		grown, fits = offer(ix, o, t.Now(), room, memory)
		sc.grown.Add(grown)
		if !fits { // this happens inside the key's shard, so a later change of the key finds it
			sc.halt.Store(newShortage(o.Rec.Key(), room))
		}
	})
	if !fits {
		sc.pass = before
		s.Scanned()
		return false
	}
	sc.done.Store(math.Float64bits(done))
	if done == 1 && ix.scan.CompareAndSwap(sc, nil) {
		s.Scanned()
	}
	return done < 1
}

// halted returns what keeps a scan, which may be nil, from going on.
func (sc *scan) halted(memory func() Memory) *shortage {
	if sc == nil {
		return nil
	}
	if why := sc.halt.Load(); why != nil && sc.room(memory()).Kept < why.room {
		return why
	}
	return nil
}

// changed lets a scan, which may be nil, go on if it has halted at the key.
func (sc *scan) changed(key []byte) {
	if sc == nil {
		return
	}
	if why := sc.halt.Load(); why != nil && why.key == string(key) {
		sc.halt.CompareAndSwap(why, nil)
	}
}

// Halted reports whether ix lacks documents until there is more memory, and names the key of one.
func (s *Service) Halted(ix *Index) (key string, halted bool) {
	if why := ix.scan.Load().halted(s.Memory); why != nil {
		return why.key, true
	}
	if example := ix.deferred.example.Load(); example != nil {
		return *example, true
	}
	return "", false
}

// Progress is the share of the keys that a running scan has seen, or 1.
func (ix *Index) Progress() float64 {
	if sc := ix.scan.Load(); sc != nil {
		return math.Float64frombits(sc.done.Load())
	}
	return 1
}

// Unscanned returns the keys that ix has yet to index: those of an unfinished scan, or else the
// deferred ones. t has entered all shards and selected the database of ix.
func (s *Service) Unscanned(t *keyspace.Txn, ix *Index) (keys [][]byte) {
	ix.Lock()
	defer ix.Unlock()
	m := s.Memory()
	consider := func(o value.Object) {
		key := o.Rec.Key()
		if !ix.Schema().Covers(key) || ix.Find(key).Exists() {
			return
		}
		if ix.Accepts(o, t.Now(), m.ordinaryRoom()) { // a large document might never get in
			keys = append(keys, bytes.Clone(key))
		}
	}
	if ix.scan.Load() == nil {
		for key := range ix.deferred.keys {
			if o, ok := t.LookupRaw(keyspace.KeyOf([]byte(key))); ok {
				consider(o)
			}
		}
		return keys
	}
	var pass keyspace.Pass
	for done := 0.0; done < 1; {
		done = pass.Next(t, consider)
	}
	return keys
}

// errScanning says that a query needs what a scan has yet to deliver. Patient waits instead.
const errScanning = command.ReplyError("The index is still scanning existing keys. Try again later")

// needs reports whether a command with these arguments after the index depends on the scan. reads
// says the same of its query and a field.
func (sc *scan) needs(s *schema.Schema, argv [][]byte, reads func(*schema.Field) bool) bool {
	pending := s.Fields[sc.known:]
	return sc.known == 0 || mentions(argv, pending) || slices.ContainsFunc(pending, reads)
}

// spares reports whether a command that needs the scan also has a meaning without the new fields. Its
// words search all text fields, some of which are complete. So it finds at least what it found before.
func (sc *scan) spares(s *schema.Schema, argv [][]byte, root *query.Node) bool {
	return slices.ContainsFunc(s.Fields[:sc.known], root.SearchesImplicitly) && !sc.needs(s, argv, root.NamesField)
}

// mentions reports whether the arguments name one of the fields, as SORTBY or GROUPBY would.
func mentions(argv [][]byte, fields []*schema.Field) bool {
	return slices.ContainsFunc(fields, func(f *schema.Field) bool {
		return slices.ContainsFunc(argv, func(arg []byte) bool { return refersTo(arg, f.Name) })
	})
}

// refersTo reports whether arg is the name, or has it behind an @ and not as the start of a longer one.
func refersTo(arg []byte, name string) bool {
	if string(arg) == name {
		return true
	}
	for {
		_, rest, found := bytes.Cut(arg, []byte("@"+name))
		if !found {
			return false
		}
		next, _ := utf8.DecodeRune(rest)
		if next != '_' && !unicode.IsLetter(next) && !unicode.IsDigit(next) {
			return true
		}
		arg = rest
	}
}
