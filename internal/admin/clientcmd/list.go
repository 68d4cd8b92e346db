package clientcmd

import (
	"cmp"
	"slices"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
)

// CLIENT LIST [filter value ...]

// list shows each matching client once, if it stays connected while the command runs. Other commands go on meanwhile.
func list(c *command.Ctx) error {
	if len(c.Argv) == 3 {
		return command.ErrSyntax // an option needs a value, even ID when it stands alone
	}
	f, err := parseFilter(c, false)
	if err != nil {
		return err
	}
	if exec.SessionOf(c).Is(session.Internal) {
		return nil // a replay runs on no event loop, and its replies are discarded
	}
	all := &exec.EngineOf(c).Sessions
	l := listings.Get().(*listing)
	defer l.release()
	l.filter = f
	if all.Primary() != nil {
		l.describePrimary(c)
	}
	exec.VisitSessions(c, f.candidates(all), l.describe, func(last bool) {
		l.format()
		if last {
			c.W.Verbatim("txt", l.sortedText())
		}
	})
	return nil
}

// listing builds the reply of CLIENT LIST. It copies the clients' fields under a worker lock, but formats them, which
// is much slower, without the lock.
type listing struct {
	filter filter

	described []session.Description // not formatted yet
	lines     []line
	text      []byte // the lines in the order in which they were formatted
}

// line is the place of one client in listing.text.
type line struct {
	id         uint64
	start, end int
}

// listings keeps listings for reuse, because their buffers take about a kilobyte per client.
var listings = sync.Pool{New: func() any { return new(listing) }}

// release returns l to the pool. The caller must not use l or its text afterwards.
func (l *listing) release() {
	*l = listing{described: l.described[:0], lines: l.lines[:0], text: l.text[:0]}
	listings.Put(l)
}

func (l *listing) describe(view session.View, s *session.Session) {
	if l.filter.matches(s) {
		l.described = append(l.described, view.Describe(s))
	}
}

// describePrimary adds the link to the primary to the listing. It briefly takes all worker locks, because that link
// belongs to no event loop.
func (l *listing) describePrimary(c *command.Ctx) {
	if !c.Nested() {
		c.Tx.Locks.Observe()
		defer c.Tx.Unlock()
	}
	if s := exec.EngineOf(c).Sessions.Primary(); s != nil {
		l.describe(exec.ViewOf(c), s)
	}
}

func (l *listing) format() {
	for i := range l.described {
		d, start := &l.described[i], len(l.text)
		l.text = append(d.Append(l.text), '\n')
		l.lines = append(l.lines, line{d.ID(), start, len(l.text)})
	}
	l.described = l.described[:0]
}

// sortedText returns the lines, oldest client first.
func (l *listing) sortedText() []byte {
	byID := func(a, b line) int { return cmp.Compare(a.id, b.id) }
	if slices.IsSortedFunc(l.lines, byID) {
		return l.text
	}
	slices.SortFunc(l.lines, byID)
	sorted := make([]byte, 0, len(l.text))
	for _, line := range l.lines {
		sorted = append(sorted, l.text[line.start:line.end]...)
	}
	return sorted
}
