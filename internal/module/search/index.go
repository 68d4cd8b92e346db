package search

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/logs"
)

// Index is an index of one database: its content, and the state of keeping that up to date.
type Index struct {
	*index.Index
	Usage Usage

	service   *Service
	account   *keyspace.Account // pays for all of it; nil for content that only waits to be freed
	db        int
	listing   Listing
	dropped   atomic.Bool
	noted     atomic.Bool   // the index is in background.noted
	gaps      atomic.Uint64 // how often documents have been left out for lack of memory
	backfill  backfill
	deferred  deferred
	log       indexLog
	oldValues oldValues
}

func (s *Service) newIndex(db int, def *schema.Schema) *Index {
	account := s.Keyspace.OpenAccount(db)
	ix := s.wrap(s.newContent(def, account))
	ix.db, ix.account = db, account
	ix.Charge(DefinitionBytes(def)) // released when the index is discarded
	ix.Usage.use(clock.Millis(s.Clock))
	return ix
}

func (s *Service) wrap(content *index.Index) *Index {
	ix := &Index{Index: content, service: s}
	ix.backfill.index = ix
	ix.deferred.index = ix
	ix.log.index = ix
	ix.oldValues.index = ix
	return ix
}

const errIndexingOff = command.ReplyError("The index is not built, because the server runs with search-indexing no")

func (s *Service) newContent(def *schema.Schema, account *keyspace.Account) *index.Index {
	options := index.AnalyzerOptions{
		MinStem:     cmp.Or(def.Text.MinStemSize, int(s.Config.Int(SettingMinStemLen))),
		MinPhonetic: int(s.Config.Int(SettingMinPhoneticTermLen)),
		Gap:         int(s.Config.Int(SettingMultiTextSlop)),
	}
	content := index.New(s.Keyspace.Space(), def, options, account.Add, s.Panics)
	if !s.Config.Bool(SettingIndexing) {
		content.Health.Disable(errIndexingOff)
	}
	return content
}

// enabled returns the indexes that are not disabled.
func enabled(indexes []*Index) []*Index {
	return slices.DeleteFunc(slices.Clone(indexes), func(ix *Index) bool { return ix.Health.Disabled() })
}

// Charge counts more resident bytes beside the content in the database of ix. Any goroutine may call it.
func (ix *Index) Charge(bytes int64) { ix.account.Add(bytes) }

// DB returns the database of ix. The caller holds a worker lock.
func (ix *Index) DB() int { return ix.db }

// Dropped reports whether the index is gone.
func (ix *Index) Dropped() bool { return ix.dropped.Load() }

// Overdue reports whether ix is temporary and has been idle for too long. It resets the idle time instead if counting
// is false (a replica does not see its primary's queries) or if the index is disabled.
func (ix *Index) Overdue(now clock.UnixMilli, counting bool) bool {
	def := ix.Schema()
	if !counting || ix.Health.Disabled() {
		ix.Usage.UsedElsewhere(now)
		return false
	}
	return def.Has(schema.Temporary) && now.MillisSince(max(ix.Usage.Last(), ix.Usage.elsewhere.Load())) > def.Idle
}

// Progress is the share of the keys that a running backfill has seen, or 1.
func (ix *Index) Progress() float64 {
	if sc := ix.backfill.scan.Load(); sc != nil {
		return math.Float64frombits(sc.done.Load())
	}
	return 1
}

// Halted reports whether ix lacks documents until there is more memory, and names the key of one.
func (ix *Index) Halted() (key string, halted bool) {
	if why := ix.backfill.scan.Load().halted(ix.memory); why != nil {
		return why.key, true
	}
	if example := ix.deferred.example.Load(); example != nil {
		return *example, true
	}
	return "", false
}

// Unindexed returns the keys that ix has yet to index: those of an unfinished backfill, or else the deferred ones.
// t has locked all partitions and selected the database of ix.
func (ix *Index) Unindexed(t *keyspace.Txn) (keys [][]byte) {
	ix.Lock()
	defer ix.Unlock()
	limit := ix.memory().ordinaryLimit() // a large document might never be indexed
	consider := func(o value.Object) {
		key := o.Rec.Key()
		missing := isDocument(ix.Schema(), key, o) && !ix.Docs.ByKey(key).Exists()
		if missing && (o.Cold() || ix.Accepts(o, t.Now(), limit)) {
			keys = append(keys, bytes.Clone(key))
		}
	}

	if ix.backfill.running() {
		var pass keyspace.FullCursor
		for done := 0.0; done < 1; {
			done = pass.Next(t, consider)
		}
		return keys
	}
	for key := range ix.deferred.keys {
		if o, ok := t.LookupRaw(keyspace.KeyOf([]byte(key))); ok {
			consider(o)
		}
	}
	return keys
}

// tryPut indexes o and returns by how many bytes the index has grown. The caller has locked the index. If o exceeds
// limit, tryPut changes nothing and returns done == false, unless o also exceeds m.ordinaryLimit. Such a large document
// is set aside, so that it does not hold up the others.
func (ix *Index) tryPut(
	o value.Object, now clock.UnixMilli, limit index.MemoryLimit, m Memory,
) (grown int64, done bool) {
	key, before := o.Rec.Key(), ix.Size()
	switch {
	case o.Cold(): // cold values are never indexed; see cold.go
		ix.Delete(key)
		ix.deferred.remove(key)
	case ix.Put(o, now, limit):
		ix.deferred.remove(key)
	case ix.Fits(o, now, m.ordinaryLimit()):
		return 0, false
	default:
		ix.Delete(key)
		ix.deferred.add(string(key), newShortage(key, limit).needed, m)
	}
	return ix.Size() - before, true
}

// catchUp indexes a few of the documents that ix lacks, and reports whether it can go on. t has selected the index's
// database, and has locked all partitions or none.
func (ix *Index) catchUp(t *keyspace.Txn) bool { return ix.deferred.indexOne(t) || ix.backfill.step(t) }

// lockAndTryPut locks the index and calls tryPut.
func (ix *Index) lockAndTryPut(
	o value.Object, now clock.UnixMilli, limit index.MemoryLimit, m Memory,
) (grown int64, done bool) {
	ix.Lock()
	defer ix.Unlock()
	return ix.tryPut(o, now, limit, m)
}

// freeSlice frees a part of a dropped index, and reports whether nothing is left.
func (ix *Index) freeSlice() (done bool) {
	ix.Lock()
	defer ix.Unlock()
	ix.deferred.clear()
	return ix.Free()
}

// indexLog warns of the documents that an index lacks, without flooding the log.
type indexLog struct {
	index      *Index
	failures   int64
	failuresAt clock.UnixMilli // failures logged so far, and when they were last logged
	haltedAt   clock.UnixMilli // when the current halt was last logged, or 0
}

// noteFailures reports the documents that could not be indexed, once a minute at most.
func (l *indexLog) noteFailures(f index.Failures, now clock.UnixMilli) {
	if f.Count <= l.failures || now.MillisSince(l.failuresAt) < time.Minute.Milliseconds() {
		return
	}
	const line = "Search index %q skipped %d documents that do not match its schema."
	s, name := l.index.service, l.index.Schema().Name
	count := f.Count - l.failures
	if s.Config.Bool(config.HideUserDataFromLog) {
		s.Logf(logs.Warning, line+" See FT.INFO.", name, count)
	} else {
		s.Logf(logs.Warning, line+" The last one is %q: %q", name, count, f.Key, f.Reason)
	}
	l.failures, l.failuresAt = f.Count, now
}

// noteBackfill reports when indexing has halted for lack of memory, again every ten minutes, and when it is complete.
func (l *indexLog) noteBackfill(now clock.UnixMilli) {
	const repeatAfter = 10 * time.Minute
	ix := l.index
	_, halted := ix.Halted()
	switch {
	case halted && (l.haltedAt == 0 || now.MillisSince(l.haltedAt) > repeatAfter.Milliseconds()):
		ix.service.Logf(logs.Warning, "Search index %q is incomplete because maxmemory was reached. "+
			"Indexing resumes when you free memory or raise maxmemory. See FT.INFO.", ix.Schema().Name)
		l.haltedAt = now
	case l.haltedAt != 0 && !halted && !ix.backfill.running():
		ix.service.Logf(logs.Notice, "Search index %q is complete now", ix.Schema().Name)
		l.haltedAt = 0
	}
}
