package search

import (
	"bytes"

	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// View is an index and its keys at one instant.
//
// A query holds the index's read lock and no shard. A writer holds its shard until it has updated
// the index. So if the query can lock a key's shard, the key is just as the index knows it. It
// only tries, since the shard's holder may be waiting for the index. If that fails, the query
// starts again and locks all shards first.
type View struct {
	*Limits
	service *Service
	index   *Index

	tx             *keyspace.Txn
	matches        []*searcher.Matches
	reported       []string // the warnings of all cluster shards, while their parts are merged
	partial        bool     // the index lacks documents that the query depends on
	lacksNewFields bool     // its words may miss what only a new field has

	source    document.Source
	opened    uint64 // the id of the document in source
	allLocked bool   // all shards are locked
	oneLocked bool   // that of the opened document is

}

// Read calls f with a view of ix. It may cut the reply back and call f once more. A result that
// is incomplete becomes an error, unless the reply can carry a warning and the settings allow it.
func (s *Service) Read(c *command.Ctx, ix *Index, r *Request, f func(*View) error) error {
	if err := r.checkFormat(ix.Schema().JSON, c.W.Proto3); err != nil {
		return err
	}
	ix.Usage.Dialects.Or(1 << r.Dialect)
	mark := c.W.Mark()
	used := c.Tx.Used
	c.Tx.Used = nil // the keys are permitted by their prefixes
	defer func() { c.Tx.Used = used }()

	limits := s.newLimits(c, r)
	var v *View
	var err error
	if !r.Resumed || c.Tx.Locks.All() {
		v, err = s.attempt(limits, ix, c.Tx.Locks.All(), f)
	}
	if v == nil || v.conflict {
		c.W.Buf = c.W.Buf[:mark]
		c.Tx.LockEachShard()
		v, err = s.attempt(limits, ix, true, f)
		c.Tx.Unlock()
	}

	if err != errBackfilling {
		err = v.finalError(err, c.W.Proto3 && !r.NoWarnings)
	}
	if err != nil {
		c.W.Buf = c.W.Buf[:mark]
	}
	return err
}

// attempt calls f under the index's read lock. If the view has a conflict afterwards, what f has written is void.
func (s *Service) attempt(limits *Limits, ix *Index, allLocked bool, f func(*View) error) (*View, error) {
	c := limits.ctx
	invariant.Assert(allLocked == c.Tx.Locks.Held(), "a query holds some shards, but not all")
	v := &View{Limits: limits, service: s, index: ix, tx: c.Tx, allLocked: allLocked}
	if allLocked {
		v.reindexStale()
	}

	ix.RLock()
	defer ix.RUnlock()
	v.start()
	if err := ix.Health.Err(); err != nil {
		return v, err
	}
	v.conflict = !allLocked && ix.Stale(c.Now()).Len > 0
	if v.conflict {
		return v, nil
	}

	defer v.closeKey()
	v.source.Budget = v.Budget()
	if p := v.request.Profiler; p != nil {
		*p = Profiler{clock: s.Clock, lapStart: v.began}
		defer v.profileMatches()
	}
	return v, f(v)
}

// reindexStale indexes the documents again whose fields have expired but are not deleted yet.
func (v *View) reindexStale() {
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
	v.cannotPause = true
	root, err := r.Parse(v.index.Schema(), v.Budget())
	if err != nil {
		return nil, err
	}
	if err := v.Ready(root); err != nil {
		return nil, err
	}

	profiler := v.request.Profiler
	if profiler != nil {
		profiler.Parsing += profiler.lap()
	}
	m, err := searcher.Run(root, v.searcherOptions(r, scorer))
	v.matches = append(v.matches, m)
	if profiler != nil {
		v.Budget().Take(m.Nodes * ReportBytes) // a refusal ends the query
		profiler.Planning += profiler.lap()
	}
	return m, err
}

func (v *View) searcherOptions(r *Request, scorer searcher.Scorer) *searcher.Options {
	settings := v.service.Config
	o := &searcher.Options{
		Index:    v.index.Index,
		Keyspace: v,
		Time:     &v.timer,
		Memory:   v.Budget(),
		Batch:    r.Chunk,
		Now:      v.tx.Now(),

		Fields:  r.mask(v.index.Schema()),
		Keys:    r.keys,
		Slop:    r.slop,
		InOrder: r.inOrder,

		Scorer:        scorer,
		Corpus:        r.corpus,
		Payload:       r.payload,
		TanhFactor:    float64(settings.Int(SettingBM25StdTanhFactor)),
		MinPrefix:     int(settings.Int(SettingMinPrefix)),
		MaxExpansions: int(settings.Int(SettingMaxPrefixExpansions)),
	}
	if settings.Bool(config.ClusterEnabled) {
		o.Hidden = v.tx.Hidden
	}
	return o
}

// Find returns the document of a key, or the zero Doc if it has none or has expired.
func (v *View) Find(key []byte) index.Doc {
	if d := v.index.Docs.ByKey(key); d.Exists() && v.index.Docs.Metadata(d.ID()).Expiry >= v.tx.Now() {
		return d
	}
	return index.Doc{}
}

// closeKey unlocks the shard of the open key.
func (v *View) closeKey() {
	if v.oneLocked {
		v.tx.Unlock()
	}
	v.oneLocked = false
	v.opened = 0
}

// maxLockRetries is how often a busy shard is tried again. Most holders unlock it within a microsecond.
const maxLockRetries = 16

// openKey makes d the document of the source, and reports whether that worked.
func (v *View) openKey(d index.Doc) bool {
	if v.conflict || v.opened == d.ID() {
		return !v.conflict
	}
	v.closeKey()

	k := keyspace.KeyOf(d.Key())
	for retries := 0; !v.allLocked && !v.tx.Locks.TryLockOne(k.Hash); retries++ {
		if retries == maxLockRetries {
			v.conflict = true
			v.timer.Check() // this ends the search
			return false
		}
		thread.Yield()
	}
	v.oneLocked = !v.allLocked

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
	if v.openKey(d) {
		blob, _ = v.source.Vectors(f.Path, f.Vector.Type, f.Vector.Dim) // they fit when they were indexed
	}
	return blob
}
