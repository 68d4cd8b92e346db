package search

import (
	"bytes"
	"slices"
	"unicode"
	"unicode/utf8"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// backfillError reports that a query needs documents that the index has yet to get, from its backfill or its deferred
// keys. Rerun catches it and waits for them.
type backfillError struct{ index *Index }

const errBackfilling = command.ReplyError("The index is still scanning existing keys. Try again later")

func (backfillError) Error() string { return errBackfilling.Error() }

// Rerun wraps a query handler, and runs it again if the index was still being backfilled or was replaced.
//
// A query that depends on a backfill waits until the backfill ends or runs out of memory. In a transaction or a script
// it finishes the backfill itself. A long query whose index was dropped or reloaded restarts on whichever index has
// that name now.
func (s *Service) Rerun(run command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if s.loading { // a load began while the query waited
			return command.ErrLoading
		}
		mark, backfillStopped := c.W.Mark(), s.backfillStopped.Next()
		err := run(c)
		needed, waits := err.(backfillError)
		if !waits && err != errReplaced {
			return err
		}
		c.W.Buf = c.W.Buf[:mark]

		ix := needed.index
		switch {
		case !waits && c.MayBlock():
			return startAgain(event.Event{})
		case !waits:
			return err
		case c.Tx.Locks.All():
			for ix.catchUp(c.Tx) {
			}
			return run(c)
		case c.MayBlock():
			s.background.note(ix)
			s.background.wake()
			return startAgain(backfillStopped)
		}
		return errBackfilling
	}
}

func startAgain(until event.Event) *command.Wait {
	return &command.Wait{Reason: command.ForResult, Until: until, Timeout: command.TimeoutError(0, timedOut)}
}

// Ready must precede the use of the index for a query. If the query depends on documents that are still being indexed,
// it returns the error that Rerun waits on.
func (v *View) Ready(root *query.Node) error {
	needsScan := v.scan != nil && v.scan.isNeeded(v.Index().Schema(), v.ctx.Argv[2:], root)
	switch {
	case needsScan && v.scan.halted(v.index.memory) != nil, v.lacksDeferred && v.index.deferred.halted():
		v.partial = true
	case (needsScan || v.lacksDeferred) && !v.request.Resumed:
		return backfillError{v.index}
	}
	return nil
}

// isNeeded reports whether a command depends on fields that the scan is still indexing. argv is the arguments after the
// index name.
func (sc *scan) isNeeded(s *schema.Schema, argv [][]byte, root *query.Node) bool {
	pending := s.Fields[sc.completeFields:]
	return sc.completeFields == 0 || mentions(argv, pending) || slices.ContainsFunc(pending, root.DependsOn)
}

// mentions reports whether the arguments name one of the fields, as SORTBY or GROUPBY would.
func mentions(argv [][]byte, fields []*schema.Field) bool {
	return slices.ContainsFunc(fields, func(f *schema.Field) bool {
		return slices.ContainsFunc(argv, func(arg []byte) bool { return refersTo(arg, f.Name) })
	})
}

// refersTo reports whether arg equals name or contains "@name" as a whole word.
func refersTo(arg []byte, name string) bool {
	if string(arg) == name {
		return true
	}
	for {
		_, rest, found := bytes.Cut(arg, []byte("@"+name))
		if !found {
			return false
		}
		next, _ := utf8.DecodeRune(rest)
		if next != '_' && !unicode.IsLetter(next) && !unicode.IsDigit(next) {
			return true
		}
		arg = rest
	}
}
