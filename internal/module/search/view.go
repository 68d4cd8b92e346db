package search

import (
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/module/search/arena"
	"sigrun/internal/module/search/collector"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
	"sigrun/internal/storage/keyspace"
)

// View is a point-in-time view of an index and its keys. It stays consistent even though a long query lets writers run
// between its time slices (reader.go).
type View struct {
	Limits
	service *Service
	index   *Index
	reader  reader
	source  document.Source
	arena   *searcher.Arena
	value   []byte            // copy of the value that was read last
	best    [10]collector.Hit // buffer for the default page of FT.SEARCH

	// These fields are reset for each attempt at the query.
	matches       []*searcher.Matches
	scan          *scan    // the backfill that was running at the snapshot, or nil
	lacksDeferred bool     // some keys were not indexed at the snapshot, for lack of memory
	reported      []string // the warnings of all cluster shards, while their parts are merged
	partial       bool     // the index lacks documents that the query depends on
	opened        uint64   // the id of the document in source, unless the reader has unlocked its partition since
}

var views arena.Pool[View]

// Read calls f with a view of ix. It may cut the reply back and call f again. A result that
// is incomplete becomes an error, unless the reply can carry a warning and the settings allow it.
//
// The command may have been moved off its event loop by the time f is called or Read returns. So f and the caller may
// use the index only through the view, and must not use the catalog. f may be interrupted by a panic, which Read
// recovers. The view must not be used after Read has returned, because other queries reuse it.
func (s *Service) Read(c *command.Ctx, ix *Index, r *Request, f func(*View) error) error {
	if err := r.checkFormat(ix.Schema().JSON, c.W.Proto3); err != nil {
		return err
	}
	mark := c.W.Mark()

	v := views.Get()
	v.service, v.index, v.arena = s, ix, searcher.NewArena()
	v.reader.init(s, c, ix)
	v.reader.merges = r.Merged
	v.Limits.init(s, &v.reader, r)
	defer v.release()
	v.source.Budget = v.Budget()

	precaution := askAtFirstPause
	if r.Resumed && !r.Merged { // a cursor cannot start again
		precaution = awaitWriters
	}
	err := v.attempt(precaution, f)
	for err == errMissedValue {
		invariant.Assert(precaution < awaitWriters, "a query has missed a value that it asked for in time")
		c.W.Buf = c.W.Buf[:mark]
		precaution++
		err = v.attempt(precaution, f)
	}

	if _, waits := err.(backfillError); !waits && v.reader.interrupted == nil {
		err = v.finalError(err, r.canWarn(c.W.Proto3))
		s.Queries.add(v, err)
	}
	if err != nil {
		c.W.Buf = c.W.Buf[:mark]
	}
	return err
}

// release detaches v from the command, and returns it to the pool.
func (v *View) release() {
	v.reader.end()
	v.Limits.end()
	v.arena.Release()
	*v = View{}
	views.Put(v)
}

// attempt calls f with a new snapshot.
func (v *View) attempt(p precaution, f func(*View) error) (err error) {
	r := &v.reader
	r.interrupted = nil
	defer func() {
		r.close()
		if r.interrupted != nil {
			_ = recover()
			err = r.interrupted
		}
	}()

	r.open(p, v.request.Resumed)
	v.matches, v.reported, v.opened = nil, nil, 0
	v.scan, v.lacksDeferred = v.index.backfill.scan.Load(), v.index.deferred.any()
	if !v.request.Resumed {
		v.request.gaps = v.index.gaps.Load()
	}
	// A cursor does not return a document that has left the index since it began, even if that is back by now.
	v.partial = !r.merges && v.request.gaps != v.index.gaps.Load()
	v.start()
	if r.merges {
		r.close() // merging needs only the schema
	}

	profiler := v.request.Profiler
	if profiler == nil {
		return f(v)
	}
	*profiler = Profiler{clock: v.service.Clock, lapStart: v.began}
	err = f(v)
	v.profileMatches()
	return err
}

// Index is the content of the index, with its definition.
func (v *View) Index() *index.Snapshot { return &v.reader.snapshot }

// ReportBytes is about what a profile, or the explanation of a score, takes for each node of a plan.
const ReportBytes = 1024

// Match runs a query. The matches are valid as long as the view.
func (v *View) Match(r *Request) (*searcher.Matches, error) {
	scorer, ok := searcher.ParseScorer(r.Scorer)
	if !ok {
		return nil, command.Errorf("No such scorer %s", r.Scorer)
	}
	v.cannotPause = true
	shortcuts := query.Shortcuts{Arena: &v.arena.Syntax, Stemmer: v.Index()}
	root, err := r.parseWith(shortcuts, v.Index().Schema(), v.Budget())
	if adjust := r.subquery(len(v.matches)).Adjust; err == nil && adjust != nil {
		err = adjust(root)
	}
	if err != nil {
		v.service.Queries.SyntaxErrors.Add(1)
		return nil, err
	}
	if err := v.Ready(root); err != nil {
		return nil, err
	}

	profiler := v.request.Profiler
	if profiler != nil {
		profiler.Parsing += profiler.lap()
	}
	options := v.searcherOptions(r, scorer)
	m, err := searcher.Run(root, &options)
	v.matches = append(v.matches, m)
	if profiler != nil {
		v.Budget().Take(m.Nodes * ReportBytes) // if the budget refuses, the query ends
		profiler.Planning += profiler.lap()
	}
	return m, err
}

func (v *View) searcherOptions(r *Request, scorer searcher.Scorer) searcher.Options {
	settings := v.service.Config
	o := searcher.Options{
		Index:    v.Index(),
		Keyspace: v,
		Arena:    v.arena,
		Time:     &v.timer,
		Memory:   v.Budget(),
		Batch:    r.Chunk,
		Now:      v.ctx.Now(),

		Fields:  r.mask(v.Index().Schema()),
		Keys:    r.in.keys,
		Slop:    r.slop,
		InOrder: r.in.order,

		Scorer:        scorer,
		Corpus:        r.corpus,
		Payload:       r.scoring.payload,
		TanhFactor:    float64(r.scoring.tanhFactor),
		MinPrefix:     int(settings.Int(SettingMinPrefix)),
		MaxExpansions: int(settings.Int(SettingMaxPrefixExpansions)),
	}
	if r.Valkey && settings.IsDefault(SettingMinPrefix) { // valkey-search expands a prefix of any length
		o.MinPrefix = 1
	}
	if v.reader.hidden != nil {
		o.Hidden = v.Hidden
	}
	return o
}

// NewTopN returns a collector of the first n hits. They are valid until the next call, and only as long as the view.
func (v *View) NewTopN(n int, order collector.Order) collector.TopN {
	return collector.NewTopNIn(v.best[:], n, order, v.Budget())
}

// Find returns the document of a key, or the zero Doc if it has none or has expired.
func (v *View) Find(key []byte) index.Doc {
	docs := &v.Index().Docs
	if d := docs.ByKey(key); d.Exists() && docs.Metadata(d.ID()).Expiry >= v.ctx.Now() {
		return d
	}
	return index.Doc{}
}

// Sees reports whether there is a document with that id, which has not expired and is not hidden.
func (v *View) Sees(id uint64) bool {
	docs := &v.Index().Docs
	return docs.Metadata(id).Expiry >= v.ctx.Now() && !v.Hidden(docs.ByID(id).Key())
}

// Hidden reports whether key is in a hash slot that is being imported or has been migrated away.
func (v *View) Hidden(key []byte) bool {
	return v.reader.hidden != nil && v.reader.hidden.Has(hashslot.Slot(key))
}

// openKey opens the key of d in v.source, and reports whether that worked. If so, the caller must call
// reader.doneWithKey once it no longer uses slices from v.source.
func (v *View) openKey(d index.Doc) bool {
	const lookUpSteps = 16
	r := &v.reader
	if isOpen := v.opened == d.ID() && (r.partitionLocked || r.atomic); !isOpen {
		v.Budget().Work(lookUpSteps)
		v.opened = 0
		if o, ok := r.lookUp(d.Key()); ok && v.source.Open(o, v.Index().Schema().JSON, v.ctx.Now()) {
			v.opened = d.ID()
		}
		if invariant.Enabled {
			invariant.Assert(v.opened != 0, "an index has a document that its key does not hold")
		}
	}
	r.keyInUse = v.opened != 0
	return r.keyInUse
}

// Vectors implements searcher.Keyspace.
func (v *View) Vectors(d index.Doc, f *schema.Field) (blob []byte) {
	if v.openKey(d) {
		blob, _ = v.source.Vectors(f.Path, f.Vector.Type, f.Vector.Dim) // validated when they were indexed
		v.reader.doneWithKey()
	}
	return blob
}

// PrefetchBatch is the most documents that Prefetch takes.
const PrefetchBatch = knn.PrefetchMax

// Prefetch starts loading the keys of documents. Each is several cache misses away, and taking
// one step for all of them at a time lets those overlap.
func (v *View) Prefetch(ids []uint64) { v.prefetch(ids, nil) }

// PrefetchVectors implements searcher.Keyspace.
func (v *View) PrefetchVectors(hits []knn.Hit, f *schema.Field) {
	var ids [PrefetchBatch]uint64
	for i, h := range hits {
		ids[i] = h.Doc
	}
	v.prefetch(ids[:len(hits)], []byte(f.Path.Text))
}

func (v *View) prefetch(ids []uint64, field []byte) {
	var keys [PrefetchBatch]keyspace.Key
	r, docs := &v.reader, &v.Index().Docs
	for _, id := range ids {
		docs.Prefetch(id)
	}
	for i, id := range ids {
		keys[i] = keyspace.KeyOf(docs.ByID(id).Key())
	}

	v.opened = 0
	r.unlockPartition()
	v.service.Keyspace.Prefetcher().Values(v.ctx.Tx.DB(), keys[:len(ids)], field)
}
