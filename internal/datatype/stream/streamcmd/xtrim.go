package streamcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream/streamlog"
)

const (
	errTrimBoth = command.ReplyError(
		"ERR syntax error, MAXLEN and MINID options at the same time are not compatible")
	errTrimMaxLen  = command.ReplyError("ERR The MAXLEN argument must be >= 0.")
	errTrimLimit   = command.ReplyError("ERR The LIMIT argument must be >= 0.")
	errTrimNoLimit = command.ReplyError("ERR syntax error, LIMIT cannot be used without the special ~ option")
	errTrimNothing = command.ReplyError(
		"ERR syntax error, LIMIT cannot be used without specifying a trimming strategy")
	errTrimStrategy = command.ReplyError("ERR syntax error, XTRIM must be called with a trimming strategy")
)

// The default LIMIT of an approximate ("~") trim is trimBlocks full blocks, or trimEntries entries if blocks have no
// entry limit. It never exceeds trimMost entries.
const (
	trimBlocks  = 100
	trimEntries = 10_000
	trimMost    = 1_000_000
)

// trimArgs are the options of XADD and XTRIM about trimming.
type trimArgs struct {
	streamlog.Trim
	mode    deleteMode
	exact   bool // "=" was given
	given   bool
	limited bool // LIMIT was given
	at      int  // index of the threshold argument
}

// approximate reports whether "~" was given, so that the result depends on block boundaries.
func (t *trimArgs) approximate() bool { return t.given && t.Whole }

// option consumes one trim option, if it comes next: MAXLEN|MINID [=|~] threshold, LIMIT count, or a delete mode. at is
// the index of the next argument.
func (t *trimArgs) option(a *command.Args, argv [][]byte, at int) bool {
	switch {
	case a.Option("maxlen"):
		if n := t.threshold(a, argv, at); n != nil {
			v, ok := num.ParseInt(n)
			switch {
			case !ok:
				a.Fail(command.ErrNotInteger)
			case v < 0:
				a.Fail(errTrimMaxLen)
			}
			t.MaxLen = uint64(v)
		}
	case a.Option("minid"):
		if n := t.threshold(a, argv, at); n != nil {
			id, err := parseID(n)
			if err != nil {
				a.Fail(err)
			}
			t.ByID, t.MinID = true, id
		}
	case a.Option("limit"):
		t.Limit = a.Int()
		if t.Limit < 0 {
			a.Fail(errTrimLimit)
		}
		t.limited = true
	default:
		return t.mode.option(a)
	}
	return true
}

// threshold reads the rest of MAXLEN or MINID, which is argument at.
func (t *trimArgs) threshold(a *command.Args, argv [][]byte, at int) []byte {
	if t.given {
		a.Fail(errTrimBoth)
		return nil
	}
	t.given, t.Whole, t.at = true, false, at+1
	if a.Left() >= 2 {
		if sign := string(argv[at+1]); sign == "~" || sign == "=" {
			a.Next()
			t.Whole, t.exact, t.at = sign == "~", sign == "=", at+2
		}
	}
	return a.Next()
}

// finish checks the options together. A replayed command has no limit, because it
// states exactly what was done.
func (t *trimArgs) finish(c *command.Ctx) error {
	switch {
	case t.Limit != 0 && !t.given:
		return errTrimNothing
	case fromPrimary(c):
		t.Limit = 0
	case t.limited && !t.Whole:
		return errTrimNoLimit
	case t.Whole && !t.limited:
		t.Limit = trimBlocks * int64(c.Settings.Limits.StreamNodes)
		if t.Limit <= 0 {
			t.Limit = trimEntries
		}
		t.Limit = min(t.Limit, trimMost)
	}
	return nil
}

// rewrite changes the words of a command line so that it says exactly what was
// trimmed.
func (t *trimArgs) rewrite(l *line, s streamlog.Stream) {
	if !t.approximate() {
		return
	}
	l.words[t.at-1] = wordEqual
	switch {
	case !t.ByID:
		start := len(l.words)
		l.int(int64(s.Len()))
		l.words[t.at], l.words = l.words[start], l.words[:start]
	case s.Len() == 0:
		l.words[t.at] = l.idText(streamlog.MaxID)
	default:
		l.words[t.at] = l.idText(s.FirstID())
	}
}

var wordEqual = []byte("=")

// trim trims s and returns how many entries it has removed. If the command names a mode, trim records the effects.
func (t *trimArgs) trim(c *command.Ctx, s streamlog.Stream) int64 {
	if t.mode == noMode {
		return s.Trim(t.Trim)
	}
	return t.trimAndPropagate(c, s)
}

// trimAndPropagate trims s and records the effects: an exact XTRIM for the oldest entries, XDEL for entries removed
// after one that was kept, and XACK for pending entries.
func (t *trimArgs) trimAndPropagate(c *command.Ctx, s streamlog.Stream) (removed int64) {
	var holes, pending []streamlog.ID
	switch t.mode {
	case delRef:
		removed = t.Filtered(s, func(id streamlog.ID) streamlog.Verdict {
			if isPending(s, id) {
				pending = append(pending, id)
			}
			return streamlog.Remove
		})
	case acked:
		removed, holes = t.trimAcked(c, s)
	default:
		removed = s.Trim(t.Trim)
	}
	key := c.Keys[0].B
	ackEverywhere(c, s, pending)
	if removed > int64(len(holes)) && c.Propagating() {
		l := newLine(wordXTrim, key, wordMaxLen)
		l.uint(s.Len() + uint64(len(holes)))
		l.propagate(c)
	}
	propagateIDs(c, holes, wordXDel, key)
	return removed
}

// trimAcked removes only entries that no group needs. holes are the removed IDs that follow an entry that was kept.
func (t *trimArgs) trimAcked(c *command.Ctx, s streamlog.Stream) (removed int64, holes []streamlog.ID) {
	trim, delivered, passed := t.Trim, deliveredToAll(s), false
	if fromPrimary(c) {
		trim.Whole = !t.wasApproximate(s, delivered)
	}
	removed = trim.Filtered(s, func(id streamlog.ID) streamlog.Verdict {
		switch {
		case delivered.Less(id):
			return streamlog.KeepRest
		case isPending(s, id):
			passed = true
			return streamlog.Keep
		case passed:
			holes = append(holes, id)
		}
		return streamlog.Remove
	})
	// Computing a group's lag relies on the max deleted ID covering all holes. A replayed ACKED trim can only come from
	// Redis, which does not update that ID.
	if n := len(holes); n > 0 && !fromPrimary(c) && s.MaxDeletedID().Less(holes[n-1]) {
		s.SetMaxDeletedID(holes[n-1])
	}
	return removed, holes
}

// wasApproximate guesses whether a replayed ACKED trim was a "~" trim, which Redis rewrites to "MAXLEN = <resulting
// length>". If so, we must reach that length. Otherwise Redis stopped at the first block that it could not remove
// whole, even without "~".
func (t *trimArgs) wasApproximate(s streamlog.Stream, delivered streamlog.ID) bool {
	if !t.exact || t.ByID {
		return false
	}
	length := s.Len()
	for it := s.Range(streamlog.ID{}, delivered, false); length > t.MaxLen && it.Next(); {
		if !isPending(s, it.ID()) {
			length--
		}
	}
	return length <= t.MaxLen
}

// runXTrim answers XTRIM key MAXLEN|MINID [=|~] threshold [LIMIT count] [mode]: how
// many entries it removed.
func runXTrim(c *command.Ctx) error {
	var t trimArgs
	a := c.Args(2)
	for a.More() {
		if !t.option(&a, c.Argv, len(c.Argv)-a.Left()) {
			a.Fail(command.ErrSyntax)
		}
	}
	if err := a.Err(); err != nil {
		return err
	}
	if !t.given && t.Limit == 0 {
		return errTrimStrategy
	}
	if err := t.finish(c); err != nil {
		return err
	}
	k := c.Keys[0]
	m, s, ok, err := mutate(c, k)
	if !ok {
		return c.OrZero(err)
	}
	n := t.trim(c, s)
	if n > 0 {
		c.Event(command.EventStream, "xtrim", k.B)
		m.Changed(int(n))
		if c.Propagating() && t.Whole && t.mode == noMode {
			l := newLine(c.Argv...)
			t.rewrite(l, s)
			l.propagate(c)
		}
	}
	c.W.Int(n)
	return nil
}
