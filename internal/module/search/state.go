package search

import (
	"bytes"
	"maps"
	"slices"
	"strconv"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/net/resp"
	"sigrun/internal/persist"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
)

// State saves and loads the definitions of a service.
type State struct{ s *Service }

var _ persist.ModuleState = State{}

// NewState returns the state of s.
func NewState(s *Service) State { return State{s} }

// Records implements persist.ModuleState.
func (st State) Records() []byte { return st.s.records(0) }

// SaveCache implements persist.ModuleState. The cache is the content file.
func (st State) SaveCache(cancelled func() bool) { st.s.content.save(cancelled) }

// LeftOut implements persist.ModuleState.
func (st State) LeftOut() int64 { return st.s.LeftOut.Count() }

// Export returns an RDB file with all definitions and no keys. The caller holds a worker lock.
func (s *Service) Export() []byte {
	var file bytes.Buffer // writes to a Buffer cannot fail
	w, _ := rdb.NewWriter(&file, rdb.Header{Version: rdb.Version}, true)
	_ = w.WriteChunk(s.records(schema.CompleteVersion))
	_ = w.Finish()
	return file.Bytes()
}

// records encodes the definitions as auxiliary records of an RDB file, in version or in a later one if they need that.
func (s *Service) records(version int) (b []byte) {
	byDB := map[int][]*schema.Schema{}
	for _, ix := range s.Catalog.indexes {
		byDB[ix.db] = append(byDB[ix.db], ix.Schema())
		version = max(version, ix.Schema().Version())
	}
	for _, db := range slices.Sorted(maps.Keys(byDB)) {
		b = rdb.AppendSelectDB(b, db)
		w := rdb.BeginModuleAux(b, rdb.NewModuleID(indexRecord, version), rdb.BeforeKeys, nil)
		w.Uint(uint64(len(byDB[db])))
		for _, def := range byDB[db] {
			def.Write(&w, version)
		}
		b = w.End()
	}
	return s.Dictionaries.appendRecord(b)
}

func (ds *Dictionaries) appendRecord(b []byte) []byte {
	if len(ds.byName) == 0 {
		return b
	}
	b = slices.Grow(b, ds.encodedBytes())
	w := rdb.BeginModuleAux(b, rdb.NewModuleID(dictionaryRecord, 1), rdb.AfterKeys, nil)
	w.Uint(uint64(len(ds.byName)))
	for name, d := range ds.byName {
		w.CString([]byte(name))
		w.Uint(uint64(d.Len()))
		for _, word := range d.sorted() {
			w.CString([]byte(word))
			w.Double(1) // the word's score
		}
	}
	return w.End()
}

// Commands implements persist.ModuleState.
func (st State) Commands() (b []byte) {
	s := st.s
	for _, ix := range s.Catalog.indexes {
		b = resp.AppendCommand(b, "SELECT", strconv.Itoa(ix.db))
		for _, words := range ix.Schema().Commands() {
			b = resp.AppendCommand(b, words...)
		}
	}
	b = slices.Grow(b, s.Dictionaries.encodedBytes())
	for name, d := range s.Dictionaries.byName {
		perCommand := 64 + len(name) // so that a long name is not repeated much
		for words := range slices.Chunk(d.sorted(), perCommand) {
			b = resp.AppendCommand(b, append([]string{"FT.DICTADD", name}, words...)...)
		}
	}
	return b
}

// load is the definitions of one file, on their way into a service.
type load struct {
	Definitions
	s *Service
}

// BeginLoad implements persist.ModuleState.
func (st State) BeginLoad() persist.ModuleLoad {
	return &load{Definitions: Definitions{panics: st.s.Panics}, s: st.s}
}

// Install adds the dictionaries, and the indexes whose names are not in use. With replace, it first drops all existing
// indexes and dictionaries.
func (l *load) Install(g keyspace.Global, replace bool) {
	s, d := l.s, &l.Definitions
	if replace {
		s.Dictionaries.clear()
	}
	s.Catalog.dropIf(g, func(*Index) bool { return replace })
	for _, ix := range d.indexes(s) {
		if s.Catalog.Named(ix.db, []byte(ix.Schema().Name)) == nil {
			s.Catalog.add(ix)
		} else {
			s.background.discard(ix)
		}
	}
	for _, what := range d.leftOut {
		s.LeftOut.Add(what)
	}
	for name, words := range d.dictionaries {
		s.Dictionaries.replace(name, words)
	}
	*d = Definitions{}
	s.Catalog.publish(g)
}

// Stage builds the indexes.
func (l *load) Stage(keys *keyspace.Staging) {
	indexes := l.indexes(l.s)
	prefixes := newPrefixTable(indexes)
	keys.KeepInMemory(prefixes.needs)
	l.s.rebuild(indexes, keys.Select)
}

// Discard implements persist.ModuleLoad.
func (l *load) Discard() {
	for _, ix := range l.built {
		l.s.background.discard(ix)
	}
}

// IgnoreChanges implements persist.ModuleState.
func (st State) IgnoreChanges() (resume func()) {
	s := st.s
	s.Keyspace.StopTheWorld(func(*keyspace.Txn) {
		s.loading = true
		s.loads.Add(1)
	})
	return func() {
		s.rebuild(s.Catalog.indexes, (*keyspace.Txn).Select)
		s.Keyspace.StopTheWorld(func(*keyspace.Txn) { s.loading = false })
	}
}
