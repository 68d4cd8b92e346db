package streamcmd

import (
	"math"

	"sigrun/internal/command"
	"sigrun/internal/datatype/stream/streamlog"
)

const (
	errNackMode  = command.ReplyError("ERR mode must be SILENT, FAIL, or FATAL")
	errNackNoIDs = command.ReplyError("ERR syntax error, expected IDS keyword")
	errNackCount = command.ReplyError("ERR numids must be a positive integer")
	errNackIDs   = command.ReplyError("ERR number of IDs doesn't match numids")
	errNackRetry = command.ReplyError("ERR Invalid RETRYCOUNT value, must be >= 0")
)

// fatalCount is the number of deliveries that marks an entry which nobody can process. It grows no further.
const fatalCount = math.MaxInt64

// oneMore counts a delivery.
func oneMore(count uint64) uint64 { return min(count, fatalCount-1) + 1 }

// nackMode says how XNACK changes an entry's delivery count.
type nackMode uint8

const (
	nackSilent nackMode = iota // decrement the count
	nackFail                   // keep the count
	nackFatal                  // set the count to fatalCount
)

// nackArgs holds the parsed arguments of XNACK that follow the group.
type nackArgs struct {
	mode  nackMode
	ids   [][]byte
	retry int64 // negative: not given
	force bool
}

// parse reads SILENT|FAIL|FATAL and, in any order, IDS n id … [RETRYCOUNT n] [FORCE].
func (p *nackArgs) parse(a *command.Args) error {
	switch {
	case a.Flag("silent"):
		p.mode = nackSilent
	case a.Flag("fail"):
		p.mode = nackFail
	case a.Flag("fatal"):
		p.mode = nackFatal
	default:
		return errNackMode
	}
	for p.retry = -1; a.More(); {
		switch {
		case a.Option("ids"):
			p.ids = takeIDs(a, errNackCount, errNackIDs)
		case a.Flag("force"):
			p.force = true
		case a.Option("retrycount"):
			p.retry = a.Int()
			if p.retry < 0 {
				a.Fail(errNackRetry)
			}
		default:
			a.Failf("ERR Unrecognized XNACK option '%s'", command.Text(a.Next()))
		}
	}
	if p.ids == nil {
		a.Fail(errNackNoIDs)
	}
	return a.Err()
}

// deliveries returns an entry's delivery count after the XNACK.
func (p *nackArgs) deliveries(before uint64) uint64 {
	switch {
	case p.retry >= 0:
		return uint64(p.retry)
	case p.mode == nackFatal:
		return fatalCount
	case p.mode == nackSilent && before > 0:
		return before - 1
	}
	return before
}

// runXNack answers XNACK key group mode IDS n id … [options]: how many entries it has released.
func runXNack(c *command.Ctx) error {
	a := c.Args(2)
	group := a.Next()
	if a.Err() != nil {
		return a.Err()
	}
	m, s, ok, err := mutate(c, c.Keys[0])
	if err != nil {
		return err
	}
	var g streamlog.Group
	if ok {
		g, ok = s.FindGroup(group)
	}
	if !ok {
		return errPending(c)
	}
	var p nackArgs
	if err := p.parse(&a); err != nil {
		return err
	}
	var few [fewIDs]streamlog.ID
	ids, err := parseIDs(few[:0], p.ids)
	if err != nil {
		return err
	}
	released := 0
	for _, id := range ids {
		if p.release(s, g, id) {
			released++
		}
	}
	if released > 0 {
		m.Changed(released) // also wakes clients blocked in XREADGROUP CLAIM
		m.List()
		l := newLine(wordXNack)
		l.word(c.Argv[1:]...)
		l.propagateRecent(c)
	}
	c.W.Int(int64(released))
	return nil
}

// release releases one entry, and reports whether it could.
func (p *nackArgs) release(s streamlog.Stream, g streamlog.Group, id streamlog.ID) bool {
	before := uint64(0)
	if n, pending := g.FindPending(id); pending {
		before = n.Count()
	} else if !p.force || !hasEntry(s, id) {
		return false
	}
	g.Released().Add(id, p.deliveries(before))
	return true
}
