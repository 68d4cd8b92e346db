package search

import (
	"time"

	"sigrun/internal/config"
	"sigrun/internal/module/search/index"
	"sigrun/internal/sys/logs"
)

// indexLog warns of the documents that an index lacks, without flooding the log. Times are in Unix milliseconds.
type indexLog struct {
	index                *Index
	failures, failuresAt int64 // how many it has reported, and when last
	haltedAt             int64 // 0 unless it has reported a halt that has not ended
}

// noteFailures reports the documents that could not be indexed, once a minute at most.
func (l *indexLog) noteFailures(f index.Failures, now int64) {
	if f.Count <= l.failures || now-l.failuresAt < time.Minute.Milliseconds() {
		return
	}
	const line = "Search index %q skipped %d documents that do not match its schema or are too large for the " +
		"available memory."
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
func (l *indexLog) noteBackfill(now int64) {
	const repeatAfter = 10 * time.Minute
	ix := l.index
	_, halted := ix.Halted()
	switch {
	case halted && (l.haltedAt == 0 || now-l.haltedAt > repeatAfter.Milliseconds()):
		ix.service.Logf(logs.Warning, "Search index %q is incomplete because maxmemory was reached. "+
			"Indexing resumes when you free memory or raise maxmemory. See FT.INFO.", ix.Schema().Name)
		l.haltedAt = now
	case l.haltedAt != 0 && !halted && !ix.backfill.running():
		ix.service.Logf(logs.Notice, "Search index %q is complete now", ix.Schema().Name)
		l.haltedAt = 0
	}
}
