package search

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/valkeyschema"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
)

// The auxiliary records of search modules. A record of indexes belongs to the selected database.
const (
	indexRecord      = "ft_index0" // of Redis Search
	dictionaryRecord = "scdtype00"
	valkeyRecord     = "Vk-Search" // of valkey-search, for all databases
)

// An index can be created again, but the keys beside it cannot. So no record of indexes is a reason
// to refuse a file, whatever its version.
func init() {
	rdb.RegisterModuleAux(indexRecord, rdb.MaxModuleVersion)
	rdb.RegisterModuleAux(valkeyRecord, rdb.MaxModuleVersion)
	rdb.RegisterModuleAux(dictionaryRecord, 1)
}

func isRecord(r *rdb.ModuleReader, name string) bool { return r.ID.Type() == rdb.NewModuleID(name, 0) }

// SkippedDefinitions counts the index definitions and definition changes, from a file or a primary, that this server
// had to skip. It is safe for concurrent use.
type SkippedDefinitions struct {
	logf  logs.Func
	count atomic.Int64
}

// Add logs and counts a skipped definition. what names the definition and gives the reason.
func (o *SkippedDefinitions) Add(what string) {
	o.count.Add(1)
	o.logf(logs.Warning, "Skipping %s. No keys are lost, but you must recreate the definition.", what)
}

// Count is how often Add was called.
func (o *SkippedDefinitions) Count() int64 { return o.count.Load() }

// Definitions holds the index definitions and dictionaries read from one RDB file. The zero value is empty.
type Definitions struct {
	schemas      []*schema.Schema
	dbs          []int    // the database of each schema
	leftOut      []string // descriptions of the indexes that were skipped
	dictionaries map[string]map[string]bool
	built        []*Index
	panics       *contain.Panics
}

// Schemas yields the indexes that have been read, each with its database.
func (d *Definitions) Schemas(yield func(db int, def *schema.Schema) bool) {
	for i, def := range d.schemas {
		if !yield(d.dbs[i], def) {
			return
		}
	}
}

// Dictionaries yields the dictionaries that have been read, each with a copy of its words.
func (d *Definitions) Dictionaries(yield func(name string, words []string) bool) {
	for name, words := range d.dictionaries {
		if !yield(name, slices.Collect(maps.Keys(words))) {
			return
		}
	}
}

// LeftOut describes the indexes that could not be read. Install logs them.
func (d *Definitions) LeftOut() []string { return d.leftOut }

// Read reads an auxiliary record. db is the database selected at that point of the file. It fails only if the file is
// damaged.
func (d *Definitions) Read(r *rdb.ModuleReader, when rdb.ModuleWhen, db int) error {
	switch {
	case isRecord(r, valkeyRecord) && r.ID.Version() > valkeyschema.RecordVersion,
		isRecord(r, indexRecord) && r.ID.Version() > schema.LatestVersion:
		return d.skipIndexes(r, fmt.Sprintf("search indexes whose format is too new (version %d)", r.ID.Version()))
	case isRecord(r, valkeyRecord):
		return d.readValkeyIndexes(r)
	case isRecord(r, indexRecord):
		return d.readIndexes(r, db)
	case when == rdb.BeforeKeys:
		return r.Skip()
	}
	for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
		d.readDictionary(r)
	}
	return r.End()
}

func (d *Definitions) skipIndexes(r *rdb.ModuleReader, what string) error {
	blank, err := r.Abandon()
	if !blank {
		d.leftOut = append(d.leftOut, what)
	}
	return err
}

func (d *Definitions) readIndexes(r *rdb.ModuleReader, db int) error {
	for left := r.Uint(); left > 0; left-- {
		var def *schema.Schema
		var unsupported error
		read := func() { def, unsupported = schema.Read(r) }
		if !d.panics.Try("reading the definition of a search index", read) {
			r.Corruptf("internal error")
		}
		if r.Err() != nil { // the start of the next definition cannot be found
			what := fmt.Sprintf("the last %d search indexes of database %d: %v", left, db, r.Err())
			d.leftOut = append(d.leftOut, what)
			_, err := r.Abandon()
			return err
		}
		d.add(db, def.Name, def, unsupported)
	}
	return d.skipIndexes(r, fmt.Sprintf("unknown data after the search indexes of database %d", db))
}

func (d *Definitions) readValkeyIndexes(r *rdb.ModuleReader) error {
	var indexes []valkeyschema.Index
	if !d.panics.Try("reading the indexes of valkey-search", func() { indexes = valkeyschema.ReadRecord(r) }) {
		r.Corruptf("internal error")
	}
	for _, ix := range indexes {
		d.add(ix.DB, ix.Name, ix.Schema, ix.Err)
	}
	if r.Err() == nil {
		return d.skipIndexes(r, "unknown data after the indexes of valkey-search")
	}
	d.leftOut = append(d.leftOut, fmt.Sprintf("the last indexes of valkey-search: %v", r.Err()))
	_, err := r.Abandon()
	return err
}

// add adds a definition, unless there is a reason to leave it out.
func (d *Definitions) add(db int, name string, def *schema.Schema, unsupported error) {
	if unsupported != nil {
		d.leaveOut(name, unsupported)
		return
	}
	d.schemas = append(d.schemas, def)
	d.dbs = append(d.dbs, db)
}

func (d *Definitions) leaveOut(name string, reason error) {
	d.leftOut = append(d.leftOut, fmt.Sprintf("the search index %q: %q", name, reason))
}

// CheckDatabase fails unless the server has the database that a definition names.
func (s *Service) CheckDatabase(db int) error {
	if db >= s.Keyspace.Databases() {
		return fmt.Errorf("there is no database %d", db)
	}
	return nil
}

func (d *Definitions) readDictionary(r *rdb.ModuleReader) {
	if d.dictionaries == nil {
		d.dictionaries = map[string]map[string]bool{}
	}
	words := map[string]bool{}
	d.dictionaries[string(r.CString())] = words
	for n := r.Uint(); n > 0 && r.Err() == nil; n-- {
		words[string(r.CString())] = true
		r.Double()
	}
}

func (d *Definitions) indexes(s *Service) []*Index {
	for i, def := range d.schemas {
		if err := s.CheckDatabase(d.dbs[i]); err != nil {
			d.leaveOut(def.Name, err)
		} else {
			d.built = append(d.built, s.newIndex(d.dbs[i], def))
		}
	}
	d.schemas = nil
	return d.built
}
