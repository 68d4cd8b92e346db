package aof

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/sys/logs"
)

// Info is what INFO reports about the append-only file.
type Info struct {
	Enabled        bool
	RewriteRunning bool
	LastRewrite    int64 // seconds that the last rewrite took; -1 if there was none
	CurrentRewrite int64 // seconds that the present rewrite has been running; -1 if there is none
	LastRewriteOK  bool
	Rewrites       int64
	RewriteFails   int64 // consecutive failed rewrites
	LastWriteOK    bool
	CurrentSize    int64  // bytes of all files
	BaseSize       int64  // bytes of all files after the last rewrite, or of the base at startup
	BufferLength   uint64 // bytes of the feed that are not written yet
	PendingSyncs   int    // syncs under way
	DelayedSyncs   uint64 // syncs that were due while another was still under way
}

// Unwritten returns how many bytes of the feed wait to be written.
func (w *Writer) Unwritten() uint64 {
	if !w.active.Load() {
		return 0
	}
	end, written := w.Feed.End(), w.written.Load()
	return max(end, written) - written
}

// Info returns the present figures. It never waits for a disk.
func (w *Writer) Info() Info {
	info := Info{
		Enabled:      w.State() != Off,
		LastWriteOK:  w.Err() == nil,
		CurrentSize:  w.out.total.Load(),
		BaseSize:     w.rewrites.baseSize.Load(),
		DelayedSyncs: w.synced.delayed.Load(),
		BufferLength: w.Unwritten(),
	}
	if w.synced.started.Load() != 0 {
		info.PendingSyncs = 1
	}
	s := &w.rewrites
	s.mu.Lock()
	defer s.mu.Unlock()
	info.RewriteRunning = s.startedAt >= 0
	info.LastRewrite, info.CurrentRewrite = s.seconds, -1
	if s.startedAt >= 0 {
		info.CurrentRewrite = clock.Millis(w.Clock).Unix() - s.startedAt
	}
	info.LastRewriteOK, info.Rewrites, info.RewriteFails = !s.failed, s.count, s.failures
	return info
}

// ResetCounts resets the count of rewrites.
func (w *Writer) ResetCounts() {
	w.rewrites.mu.Lock()
	defer w.rewrites.mu.Unlock()
	w.rewrites.count = 0
}

// The bounds of the pause between rewrites that fail.
const (
	limitAfter      = 3  // consecutive failures before rewrites pause
	limitMaxMinutes = 60 // the longest pause
	urgentPause     = 5  // the pause in seconds while writes are refused until a rewrite succeeds
)

// rewriteLimit is the pause after rewrites that failed. Times are in seconds of
// the wall clock.
type rewriteLimit struct {
	minutes int64 // the last pause; 0 if there was none
	until   int64 // the end of the present pause; 0 if there is none
}

// RewriteLimited reports whether automatic rewrites should pause after repeated
// failures. The pause starts at a minute and doubles up to an hour. It lasts only
// seconds if writes are refused until a rewrite succeeds. Call it only when a rewrite
// is otherwise due.
func (w *Writer) RewriteLimited() bool {
	s := &w.rewrites
	s.mu.Lock()
	defer s.mu.Unlock()
	now := clock.Millis(w.Clock).Unix()
	urgent := w.NeedsRewrite() || w.State() == Waiting && w.Err() != nil
	if urgent {
		s.limit.until = min(s.limit.until, now+urgentPause)
	}
	switch {
	case s.failures < limitAfter:
		s.limit = rewriteLimit{}
		return false
	case s.limit.until != 0 && now < s.limit.until:
		return true
	case s.limit.until != 0:
		s.limit.until = 0
		return false
	case urgent:
		s.limit.until = now + urgentPause
		w.Logf(logs.Warning,
			"Background AOF rewrite has repeatedly failed, and writes are refused until one succeeds: will retry "+
				"in %d seconds", urgentPause)
		return true
	}
	s.limit.minutes = min(max(2*s.limit.minutes, 1), limitMaxMinutes)
	s.limit.until = now + s.limit.minutes*60
	w.Logf(logs.Warning,
		"Background AOF rewrite has repeatedly failed and triggered the limit, will retry in %d minutes",
		s.limit.minutes)
	return true
}

// ForgetFailures lets the next automatic rewrite run at once, as when a user has
// asked for one.
func (w *Writer) ForgetFailures() {
	s := &w.rewrites
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures = 0
}
