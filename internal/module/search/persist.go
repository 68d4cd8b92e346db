package search

import (
	"bytes"
	"maps"
	"slices"
	"strconv"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
)

// Records returns all definitions as parts of an RDB file, or nil. The caller holds a gate. Like
// the other methods for persistence, it accepts a nil service.
func (s *Service) Records() []byte {
	if s == nil {
		return nil
	}
	return records(s, 0)
}

// Export returns an RDB file with all definitions and no keys. The caller holds a gate.
func Export(s *Service) []byte {
	var file bytes.Buffer // whose writes cannot fail
	w, _ := rdb.NewWriter(&file, rdb.Header{Version: rdb.Version}, true)
	_ = w.WriteChunk(records(s, schema.CompleteVersion))
	_ = w.Finish()
	return file.Bytes()
}

// records encodes the indexes in version, or in a later one if they need that.
func records(s *Service, version int) (b []byte) {
	byDB := map[int][]*schema.Schema{}
	for _, ix := range s.indexes {
		byDB[ix.db], version = append(byDB[ix.db], ix.Schema()), max(version, ix.Schema().Version())
	}
	for _, db := range slices.Sorted(maps.Keys(byDB)) {
		w := rdb.BeginModuleAux(rdb.AppendSelectDB(b, db), rdb.NewModuleID(indexRecord, version), rdb.BeforeKeys, nil)
		w.Uint(uint64(len(byDB[db])))
		for _, def := range byDB[db] {
			def.Write(&w, version)
		}
		b = w.End()
	}
	if len(s.Dictionaries.byName) == 0 {
		return b
	}
	b = slices.Grow(b, s.Dictionaries.encodedBytes())
	w := rdb.BeginModuleAux(b, rdb.NewModuleID(dictionaryRecord, 1), rdb.AfterKeys, nil)
	w.Uint(uint64(len(s.Dictionaries.byName)))
	for name, d := range s.Dictionaries.byName {
		w.CString([]byte(name))
		w.Uint(uint64(d.Len()))
		for _, word := range d.sorted() {
			w.CString([]byte(word))
			w.Double(1)
		}
	}
	return w.End()
}

// Commands is Records for an AOF.
func (s *Service) Commands() (b []byte) {
	if s == nil {
		return nil
	}
	for _, ix := range s.indexes {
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

// Install adds the indexes of d whose names are free, and its dictionaries. With replace, all
// others go first. Either the service is suspended or d has been staged.
func (s *Service) Install(g keyspace.Global, d *Definitions, replace bool) {
	if s == nil {
		return
	}
	if replace {
		s.Dictionaries.clear()
	}
	s.dropIf(g, func(*Index) bool { return replace })
	for _, ix := range d.indexes(s) {
		if n := (name{ix.db, ix.Schema().Name, false}); s.names[n] == nil {
			s.names[n], s.indexes = ix, append(s.indexes, ix)
		} else {
			s.janitor.discard(ix)
		}
	}
	for _, what := range d.leftOut {
		s.LeftOut.Add(what)
	}
	for name, words := range d.dictionaries {
		s.Dictionaries.replace(name, words)
	}
	*d = Definitions{}
	s.publish(g)
}

// Stage builds the indexes of d for keys that are not visible yet. Install or Discard follows.
// The caller holds no gate.
func (s *Service) Stage(d *Definitions, keys *keyspace.Staging) {
	if s != nil {
		s.build(d.indexes(s), keys.Select)
	}
}

// Discard frees what Stage has built, unless it is installed.
func (s *Service) Discard(d *Definitions) {
	for _, ix := range d.built {
		s.janitor.discard(ix)
	}
}

// Suspend stops indexing for a load, in which no client has access. resume brings all indexes up
// to date. Neither's caller holds a gate.
func (s *Service) Suspend() (resume func()) {
	if s == nil {
		return func() {}
	}
	s.exclusively(func() { s.suspended = true })
	return func() {
		s.build(s.indexes, (*keyspace.Txn).Select)
		s.exclusively(func() { s.suspended = false })
	}
}
