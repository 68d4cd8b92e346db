package search

import (
	"time"

	"sigrun/internal/config"
	"sigrun/internal/module/search/index"
	"sigrun/internal/sys/logs"
)

// logged is what the log has said about an index. Times are in Unix milliseconds.
type logged struct {
	failures, failuresAt int64
	haltedAt             int64 // 0 unless it has told of a halted scan that has not ended
}

// noteFailures tells of documents that could not be indexed, once a minute at most.
func (l *logged) noteFailures(s *Service, ix *Index, f index.Failures, now int64) {
	if f.Count <= l.failures || now-l.failuresAt < time.Minute.Milliseconds() {
		return
	}
	const line = "Search index %q has left out %d documents whose values do not fit its schema or its memory."
	if n := f.Count - l.failures; s.Config.Bool(config.HideUserDataFromLog) {
		s.Logf(logs.Warning, line+" See FT.INFO.", ix.Schema().Name, n)
	} else {
		s.Logf(logs.Warning, line+" The last one is %q: %q", ix.Schema().Name, n, f.Key, f.Reason)
	}
	l.failures, l.failuresAt = f.Count, now
}

// noteScan tells when a scan has halted, again every ten minutes, and when it has got to its end.
func (l *logged) noteScan(s *Service, ix *Index, now int64) {
	const again = 10 * time.Minute
	_, halted := s.Halted(ix)
	switch {
	case halted && (l.haltedAt == 0 || now-l.haltedAt > again.Milliseconds()):
		s.Logf(logs.Warning, "Search index %q lacks documents, because maxmemory leaves no room for them. "+
			"It goes on when there is more memory. See FT.INFO.", ix.Schema().Name)
		l.haltedAt = now
	case l.haltedAt != 0 && !halted && ix.scan.Load() == nil:
		s.Logf(logs.Notice, "Search index %q is complete now", ix.Schema().Name)
		l.haltedAt = 0
	}
}
