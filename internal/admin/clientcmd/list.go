package clientcmd

import (
	"bytes"
	"cmp"
	"slices"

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
	l := listing{filter: f}
	if all.Primary() != nil {
		l.describePrimary(c)
	}
	exec.VisitSessions(c, f.candidates(all), l.describe, func(last bool) {
		l.format()
		if last {
			c.W.Verbatim("txt", l.text())
		}
	})
	return nil
}

// listing builds the reply of CLIENT LIST. It copies the clients' fields under a worker lock, but formats them, which
// is much slower, without the lock.
type listing struct {
	filter *filter

	described []session.Description // not formatted yet
	lines     []line
}

type line struct {
	id   uint64
	text []byte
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
	var buf []byte
	for i := range l.described {
		d := &l.described[i]
		buf = append(d.Append(buf[:0]), '\n')
		l.lines = append(l.lines, line{d.ID(), bytes.Clone(buf)})
	}
	l.described = l.described[:0]
}

// text returns the lines, oldest client first.
func (l *listing) text() []byte {
	slices.SortFunc(l.lines, func(a, b line) int { return cmp.Compare(a.id, b.id) })
	texts := make([][]byte, len(l.lines))
	for i := range l.lines {
		texts[i] = l.lines[i].text
	}
	return bytes.Join(texts, nil)
}
