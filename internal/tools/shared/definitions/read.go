package definitions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"sigrun/internal/module/search"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/tools/shared/remote"
)

// The commands that a server may lack.
const (
	exportCommand = "FT._DEFINITIONS" // only Sigrun has it
	ListCommand   = "FT._LIST"        // a server without it has no search
)

// changingCommands are the prefixes of the commands that change definitions, in lower case.
var changingCommands = []string{
	"ft.create", "ft.alter", "ft.drop", "ft.alias", "ft.synupdate", "ft.dictadd", "ft.dictdel",
	"ft._create", "ft._alter", "ft._drop", "ft._alias",
}

// Reader reads the definitions of one server.
type Reader struct {
	Conn *remote.Conn
	// BeforeSnapshot is called before the reader asks the server for a snapshot, which costs it a fork.
	// If it is nil, the reader asks for none.
	BeforeSnapshot func()
	// Thorough makes the reader take a snapshot even if the server shows no sign of search. It may still have
	// dictionaries from before its last restart.
	Thorough bool

	cached   *Set   // from the last snapshot, or the outline if that failed
	cacheKey string // the server's outline and call counts just before that snapshot
}

// Read returns all definitions if it can, and otherwise an outline. It asks for another snapshot
// only if the definitions may have changed. The caller must not change the result.
func (r *Reader) Read(ctx context.Context) (*Set, error) {
	file, err := r.Conn.Do(ctx, exportCommand)
	if err == nil {
		return load(strings.NewReader(file.Text))
	}
	if !remote.Refused(err) {
		return nil, err
	}

	outline, err := r.outline(ctx)
	if err != nil || outline.Gaps[All] != "" || r.Conn.Lacks(ListCommand) {
		return outline, err
	}
	calls, err := r.changingCalls(ctx)
	if remote.Refused(err) { // nothing would show a dictionary, or a change after a snapshot
		return r.withoutDetails(outline, err), nil
	}
	if err != nil {
		return nil, err
	}
	usesSearch := outline.size() > 0 || calls["ft.dictadd"] > 0
	if !usesSearch && !r.Thorough {
		return outline, nil
	}
	if r.BeforeSnapshot == nil {
		return r.withoutDetails(outline, errors.New("none was taken")), nil
	}

	if key := fmt.Sprint(calls, outline.fingerprint()); key != r.cacheKey {
		r.cached = r.snapshot(ctx, outline)
		r.cacheKey = key
	}
	return r.cached, context.Cause(ctx)
}

// Forget makes the next Read start afresh. A full sync changes definitions without any command.
func (r *Reader) Forget() { r.cacheKey = "" }

// changingCalls returns how often the server has run each of the changingCommands.
func (r *Reader) changingCalls(ctx context.Context) (map[string]int64, error) {
	info, err := r.Conn.Info(ctx, "commandstats")
	calls := remote.Calls(info)
	maps.DeleteFunc(calls, func(name string, _ int64) bool {
		starts := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		return !slices.ContainsFunc(changingCommands, starts)
	})
	return calls, err
}

// snapshot reads the definitions from a snapshot. It falls back to the outline if that fails, or shows fewer objects.
func (r *Reader) snapshot(ctx context.Context, outline *Set) *Set {
	r.BeforeSnapshot()
	var set *Set
	err := r.Conn.Snapshot(ctx, func(file io.Reader) (err error) {
		set, err = load(file)
		return err
	})
	if err != nil {
		return r.withoutDetails(outline, err)
	}
	if set.size() < outline.size() {
		return r.withoutDetails(outline, errors.New("its indexes have an unknown format"))
	}
	return set
}

// withoutDetails adds the gap that marks a set as an outline.
func (r *Reader) withoutDetails(outline *Set, why error) *Set {
	outline.Gaps[Details] = fmt.Sprintf("Aliases, dictionaries, and the index options PHONETIC, TEMPORARY and "+
		"EF_RUNTIME are neither copied by SCAN nor compared. Only a snapshot of %s shows them (%v).", r.Conn.Addr, why)
	return outline
}

// load reads the definitions in an RDB file.
func load(file io.Reader) (*Set, error) {
	var s definitionSink
	if _, err := rdb.Load(file, rdb.LoadOptions{Databases: math.MaxInt32, SkipModules: true}, &s); err != nil {
		return nil, err
	}
	if leftOut := s.found.LeftOut(); len(leftOut) > 0 {
		return nil, fmt.Errorf("cannot read %s", strings.Join(leftOut, "; "))
	}
	set := newSet()
	for db, index := range s.found.Schemas {
		set.addIndex(db, index)
	}
	for name, words := range s.found.Dictionaries {
		set.addDictionary(name, words)
	}
	return set, nil
}

// definitionSink collects the search definitions in an RDB file and skips the rest.
type definitionSink struct {
	rdb.Discard
	db    int
	found search.Definitions
}

// SelectDB implements rdb.Sink.
func (s *definitionSink) SelectDB(db int) error {
	s.db = db
	return nil
}

// ModuleAux implements rdb.ModuleAuxSink.
func (s *definitionSink) ModuleAux(r *rdb.ModuleReader, when rdb.ModuleWhen) error {
	return s.found.Read(r, when, s.db)
}
