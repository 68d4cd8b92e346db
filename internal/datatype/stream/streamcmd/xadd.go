package streamcmd

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream/streamlog"
)

const (
	errAddZero  = command.ReplyError("ERR The ID specified in XADD must be greater than 0-0")
	errAddSmall = command.ReplyError("ERR The ID specified in XADD is equal or smaller than the target stream top item")
	errAddFull  = command.ReplyError("ERR The stream has exhausted the last possible ID, unable to add more items")
	errAddLarge = command.ReplyError("ERR Elements are too large to be stored")
)

// addArgs is XADD parsed.
type addArgs struct {
	trim     trimArgs
	message  message
	noCreate bool
	auto     bool   // the ID is "*"
	id       partID // valid unless auto is set
	at       int    // index of the ID argument
}

// parseAdd reads XADD key [NOMKSTREAM] [trimming] [IDMP…] *|id field value …
func parseAdd(c *command.Ctx) (p addArgs, err error) {
	a := c.Args(2)
	for a.More() {
		at := len(c.Argv) - a.Left()
		if isStar(c.Argv[at]) {
			p.auto, p.at = true, at
			break
		}
		if p.trim.option(&a, c.Argv, at) || p.message.option(&a) {
			continue
		}
		if a.Flag("nomkstream") {
			p.noCreate = true
			continue
		}
		var ok bool
		if p.id, ok = parsePart(c.Argv[at], 0); !ok {
			a.Fail(errID)
		}
		if p.message.producer != nil && !fromPrimary(c) {
			a.Fail(errIDMPExplicit)
		}
		p.at = at
		break
	}
	if err = a.Err(); err == nil {
		err = p.trim.finish(c)
	}
	if err != nil {
		return p, err
	}
	pairs := len(c.Argv) - p.at - 1
	switch {
	case p.at == 0 || pairs < 2 || pairs%2 != 0:
		return p, command.ReplyError("ERR wrong number of arguments for 'xadd' command")
	case !p.auto && !p.id.auto && p.id.IsZero():
		return p, errAddZero
	}
	return p, nil
}

func isStar(b []byte) bool { return len(b) > 0 && b[0] == '*' && (len(b) == 1 || b[1] == 0) }

// next returns the ID for the new entry, which must be greater than last.
func (p *addArgs) next(last streamlog.ID, now clock.UnixMilli) (id streamlog.ID, err error) {
	switch {
	case last == streamlog.MaxID:
		return id, errAddFull
	case p.auto:
		id = (streamlog.ID{Ms: uint64(now)})
		if !last.Less(id) {
			id = last.Next()
		}
		return id, nil
	case p.id.auto && p.id.Ms == last.Ms:
		id = last.Next()
		if id.Ms != last.Ms {
			return id, errAddSmall
		}
		return id, nil
	case !last.Less(p.id.ID):
		return id, errAddSmall
	}
	return p.id.ID, nil
}

// runXAdd answers XADD: the ID of the new entry, or nil if there is no stream and
// none is to be made. For a repeated message it is the ID of the earlier entry.
func runXAdd(c *command.Ctx) error {
	p, err := parseAdd(c)
	if err != nil {
		return err
	}
	k, pairs := c.Keys[0], c.Argv[p.at+1:]
	m, s, there, err := mutate(c, k)
	switch {
	case err != nil:
		return err
	case !there && p.noCreate:
		c.W.Null()
		return nil
	}
	var last streamlog.ID
	if there {
		last = s.LastID()
	}
	if p.message.producer != nil && p.answerRepeat(c, s, there) {
		return nil
	}
	id, err := p.next(last, c.Now())
	if err == nil && tooLarge(pairs) {
		err = errAddLarge
	}
	if err != nil {
		return err
	}
	if there {
		m.Changed(1)
	} else {
		s = store(c, k)
	}
	s.Append(id, pairs, streamlog.Limits{Bytes: c.Settings.Limits.StreamBytes, Entries: c.Settings.Limits.StreamNodes})
	replyID(c.W, id)
	c.Event(command.EventStream, "xadd", k.B)
	if p.message.producer != nil || p.trim.mode != noMode {
		p.finishInSteps(c, s, id)
		return nil
	}
	if p.trim.given && s.Trim(p.trim.Trim) > 0 {
		c.Event(command.EventStream, "xtrim", k.B)
	}
	p.propagate(c, s, id)
	return nil
}

// answerRepeat reports whether an idempotent XADD is a duplicate, and if so replies with the earlier ID. s is valid
// only if the key exists (there).
func (p *addArgs) answerRepeat(c *command.Ctx, s streamlog.Stream, there bool) bool {
	p.message.derive(c.Argv[p.at+1:])
	id, repeat := p.id.ID, false
	switch {
	case fromPrimary(c): // follow the primary; for a duplicate, Redis sends "*" or the old ID
		repeat = p.auto || there && !s.LastID().Less(id)
	case there:
		id, repeat = s.Producers().Find(p.message.producer, p.message.iid)
	}
	if !repeat {
		return false
	}
	if there {
		s.Producers().CountDuplicate()
	}
	// The client retries because it got no answer, so its WAIT has to cover the first attempt.
	c.NoEffect()
	c.Outcome.Published = c.Propagating()
	replyID(c.W, id)
	return true
}

// finishInSteps ends an XADD with options that Valkey 9.1 lacks. Each step has its own effects.
func (p *addArgs) finishInSteps(c *command.Ctx, s streamlog.Stream, id streamlog.ID) {
	key := c.Keys[0].B
	if c.Propagating() {
		l := newLine(wordXAdd, key)
		l.id(id)
		l.word(c.Argv[p.at+1:]...)
		l.propagate(c)
	}
	if p.message.producer != nil {
		p.message.record(c, id)
	}
	if p.trim.given && p.trim.trimAndPropagate(c, s) > 0 {
		c.Event(command.EventStream, "xtrim", key)
	}
}

func tooLarge(pairs [][]byte) bool {
	n := 0
	for _, b := range pairs {
		n += len(b)
	}
	return n > streamlog.MaxEntry
}

// propagate records the XADD with its generated ID and with an exact trim threshold.
func (p *addArgs) propagate(c *command.Ctx, s streamlog.Stream, id streamlog.ID) {
	chosen := p.auto || p.id.auto
	if !c.Propagating() || !chosen && !p.trim.approximate() {
		return
	}
	l := newLine(c.Argv...)
	p.trim.rewrite(l, s)
	if chosen {
		l.words[p.at] = l.idText(id)
	}
	l.propagate(c)
}
