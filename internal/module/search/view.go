package search

import (
	"bytes"
	"strings"

	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// View is an index and its keys at one instant.
//
// A query holds the index's read lock and no shard. A writer holds its shard until it has updated
// the index. So if the query can enter a key's shard, the key is just as the index knows it. It
// only tries, since the shard's holder may be waiting for the index. If that fails, the query
// starts again and enters all shards first.
type View struct {
	*Limits
	service  *Service
	index    *Index
	request  *Request
	tx       *keyspace.Txn
	matches  []*searcher.Matches
	reported []string // the warnings of all shards, while their parts are merged
	partial  bool     // the index lacks documents that the query depends on
	narrow   bool     // its words may miss what only a new field has

	source document.Source
	opened uint64 // the id of the document in source
	hasAll bool   // all shards are entered
	hasOne bool   // that of the opened document is

	profiler *Profiler // nil outside FT.PROFILE
}

// Read calls f with a view of ix. It may cut the reply back and call f once more. A result that
// is incomplete becomes an error, unless the reply can carry a warning and the settings allow it.
func (s *Service) Read(c *command.Ctx, ix *Index, r *Request, f func(*View) error) error {
	if err := r.checkFormat(ix.Schema().JSON, c.W.Proto3); err != nil {
		return err
	}
	ix.Usage.Dialects.Or(1 << r.Dialect)
	mark, used := c.W.Mark(), c.Tx.Used
	c.Tx.Used = nil // the keys are permitted by their prefixes
	defer func() { c.Tx.Used = used }()
	limits := newLimits(s, c, r)
	var v *View
	var err error
	if !r.Resumed || c.Tx.Locks.All() {
		v, err = s.attempt(limits, ix, c.Tx.Locks.All(), f)
	}
	if v == nil || v.conflict {
		c.W.Buf = c.W.Buf[:mark]
		c.Tx.Locks.LockEachShard()
		v, err = s.attempt(limits, ix, true, f)
		c.Tx.Unlock()
	}
	if err != errScanning {
		err = v.verdict(err, c.W.Proto3 && !r.NoWarnings)
	}
	if err != nil {
		c.W.Buf = c.W.Buf[:mark]
	}
	return err
}

func (s *Service) attempt(limits *Limits, ix *Index, hasAll bool, f func(*View) error) (*View, error) {
	c := limits.ctx
	invariant.Assert(hasAll == c.Tx.Locks.Held(), "a query holds some shards, but not all")
	v := &View{Limits: limits, service: s, index: ix, request: limits.request, tx: c.Tx, hasAll: hasAll}
	if hasAll {
		v.refresh()
	}
	ix.RLock()
	defer ix.RUnlock()
	v.start()
	if err := ix.Health.Err(); err != nil {
		return v, err
	}
	v.conflict = !hasAll && ix.Stale(c.Now()).Len > 0
	if v.conflict {
		return v, nil
	}
	defer v.leave()
	v.source.Budget = v.Budget()
	v.profiler, _ = c.Caller.(*Profiler)
	if v.profiler != nil {
		*v.profiler = Profiler{Caller: v.profiler.Caller, last: v.began}
		defer v.endMatching()
	}
	return v, f(v)
}

// Ready must precede the use of the index for a query. It returns an error for Patient if the query
// depends on a running scan.
func (v *View) Ready(root *query.Node) error {
	v.partial = v.partial || v.index.deferred.example.Load() != nil
	sc, def, argv := v.index.scan.Load(), v.index.Schema(), v.ctx.Argv[2:]
	if sc == nil || !sc.needs(def, argv, root.DependsOn) {
		return nil
	}
	halted := sc.halted(v.service.Memory) != nil
	switch {
	case halted && sc.spares(def, argv, root):
		v.narrow = true
	case halted:
		v.partial = true
	case !v.request.Resumed:
		return errScanning
	}
	return nil
}

// refresh indexes the documents again whose fields have expired but are not deleted yet.
func (v *View) refresh() {
	v.index.Lock()
	defer v.index.Unlock()
	if v.index.Health.Disabled() {
		return
	}
	var keys [][]byte
	for d := range v.index.Stale(v.tx.Now()).Docs {
		keys = append(keys, bytes.Clone(d.Key()))
	}
	w := newWriter(v.service)
	for _, key := range keys {
		if o, ok := v.tx.LookupRaw(keyspace.KeyOf(key)); ok {
			w.put(v.index, o, v.tx.Now())
		}
	}
}

// ReportBytes is about what a profile, or the explanation of a score, takes for each node of a plan.
const ReportBytes = 1024

// Match runs a query. The matches are valid as long as the view.
func (v *View) Match(r *Request) (*searcher.Matches, error) {
	scorer, ok := searcher.ParseScorer(r.Scorer)
	if !ok {
		return nil, command.Errorf("No such scorer %s", r.Scorer)
	}
	v.stuck = true
	root, err := r.Parse(v.index.Schema(), v.Budget())
	if err == nil {
		err = v.Ready(root)
	}
	if err != nil {
		return nil, err
	}
	if p := v.profiler; p != nil {
		p.Parsing += v.lap()
		defer func() { p.Planning += v.lap() }()
	}
	cfg := v.service.Config
	var hidden func(key []byte) bool
	if cfg.Bool(config.ClusterEnabled) {
		hidden = func(key []byte) bool { return v.tx.Hidden(key) }
	}
	m, err := searcher.Run(root, &searcher.Options{
		Index: v.index.Index, Keyspace: v, Time: &v.timer, Memory: v.Budget(), Batch: r.Chunk,
		Now: v.tx.Now(), Hidden: hidden, Corpus: r.corpus,
		Fields: r.mask(v.index.Schema()), Keys: r.keys, Slop: r.slop, InOrder: r.inOrder, Scorer: scorer, Payload: r.payload,
		TanhFactor: float64(cfg.Int(SettingBM25StdTanhFactor)), MinPrefix: int(cfg.Int(SettingMinPrefix)),
		MaxExpansions: int(cfg.Int(SettingMaxPrefixExpansions)),
	})
	v.matches = append(v.matches, m)
	if v.profiler != nil {
		v.Budget().Take(m.Nodes * ReportBytes) // a refusal ends the query
	}
	return m, err
}

// Find returns the document of a key, or the zero Doc if it has none or has expired.
func (v *View) Find(key []byte) index.Doc {
	if d := v.index.Find(key); d.Exists() && v.index.Figures(d.ID()).Expiry >= v.tx.Now() {
		return d
	}
	return index.Doc{}
}

func (v *View) leave() {
	if v.hasOne {
		v.tx.Unlock()
	}
	v.hasOne, v.opened = false, 0
}

// patience is how often a busy shard is tried. Most holders leave within a microsecond.
const patience = 16

// open makes d the document of the source, and reports whether that worked.
func (v *View) open(d index.Doc) bool {
	if v.conflict || v.opened == d.ID() {
		return !v.conflict
	}
	v.leave()
	k := keyspace.KeyOf(d.Key())
	for tries := 0; !v.hasAll && !v.tx.Locks.TryLockOne(k.Hash); tries++ {
		v.conflict = tries == patience
		if v.conflict {
			v.timer.Check()
			return false
		}
		thread.Yield()
	}
	v.hasOne = !v.hasAll
	if o, ok := v.tx.LookupRaw(k); ok && v.source.Open(o, v.index.Schema().JSON, v.tx.Now()) {
		v.opened = d.ID()
	}
	if invariant.Enabled {
		invariant.Assert(v.opened != 0, "an index has a document that its key does not hold")
	}
	return v.opened != 0
}

// Vectors implements searcher.Keyspace.
func (v *View) Vectors(d index.Doc, f *schema.Field) (blob []byte) {
	if v.open(d) {
		blob, _ = v.source.Vectors(f.Path, f.Vector.Type, f.Vector.Dim) // they fit when they were indexed
	}
	return blob
}

// Column says where the values of a name come from.
type Column struct {
	// Original asks for the key's own value, where the index keeps one for sorting that differs.
	Original bool

	field *schema.Field // nil outside the schema
	path  *document.Path
}

// Column resolves the name of an attribute, a hash field or a JSON path.
func (v *View) Column(name string) Column {
	s := v.index.Schema()
	if f := s.Field(name); f != nil {
		return Column{field: f, path: f.Path}
	}
	if s.JSON && strings.HasPrefix(name, "$") && v.Budget().Take(schema.CompiledFactor*len(name)) {
		return Column{path: document.NewPath(name)}
	}
	return Column{path: document.FieldPath(name)}
}

// Untyped returns a column that shows the numbers of hashes as they were written.
func (v *View) Untyped(c Column) Column {
	if !v.index.Schema().JSON {
		c.field = nil
	}
	return c
}

// Kept reports whether the index has the values of c.
func (v *View) Kept(c *Column) bool {
	switch f := c.field; {
	case f == nil || c.Original && v.index.Schema().JSON:
		return false
	case f.Type == schema.Tag && !f.Is(schema.Sortable):
		return true // if it is short
	case f.Is(schema.Sortable):
		return !c.Original || f.Is(schema.Unnormalized)
	default:
		return f.Type == schema.Numeric && !f.Is(schema.NoIndex)
	}
}

// Value returns a value of d. Its bytes are valid until the view turns to another document.
func (v *View) Value(d index.Doc, c *Column) document.Value {
	if v.Kept(c) {
		if value := d.Column(c.field); value.Kind != document.Missing {
			return value
		}
	}
	switch json := v.index.Schema().JSON; {
	case c.field == nil && c.path.Text == "__key":
		return document.Value{Kind: document.Text, Bytes: d.Key()}
	case !v.open(d):
		return document.Value{}
	case json && v.request.allMatches() && c.Original:
		return v.allMatches(d, c)
	case c.field != nil:
		return index.Typed(c.field, v.source.First(c.path))
	}
	return v.source.First(c.path)
}

// allMatches returns an array, except for the single value of a sortable field.
func (v *View) allMatches(d index.Doc, c *Column) document.Value {
	if c.field != nil && c.field.Is(schema.Sortable) && !c.path.Multiple() && !v.request.Expand {
		if first, kept := v.source.First(c.path), d.Column(c.field); !first.Null && first.Kind == kept.Kind && bytes.Equal(first.Bytes, kept.Bytes) {
			return first
		}
	}
	return v.source.All(c.path)
}

var rootName = []byte("$")

// Each visits the content of d: the fields of a hash, or a JSON document under the name $.
func (v *View) Each(d index.Doc, visit func(name []byte, value document.Value)) {
	switch s := v.index.Schema(); {
	case !v.open(d):
	case s.JSON:
		visit(rootName, v.source.Whole(v.request.allMatches()))
	default:
		v.source.Fields(func(name, text []byte) {
			for _, special := range [...]*document.Path{s.LanguageField, s.ScoreField, s.PayloadField} {
				if special != nil && special.Text == string(name) {
					return
				}
			}
			visit(name, document.Value{Kind: document.Text, Bytes: text})
		})
	}
}
