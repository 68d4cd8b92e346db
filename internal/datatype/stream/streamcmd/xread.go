package streamcmd

import (
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream"
	"sigrun/internal/datatype/stream/streamlog"
)

const (
	errReadGroup = command.ReplyError(
		"ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.")
	errReadNoAck = command.ReplyError(
		"ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.")
	errReadClaim = command.ReplyError(
		"ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.")
	errReadIdle     = command.ReplyError("ERR min-idle-time is not an integer or out of range")
	errReadIdleSign = command.ReplyError("ERR min-idle-time must be a positive integer")
	errReadMaxCount = command.ReplyError("ERR MAXCOUNT must be a positive integer")
	errReadMaxSize  = command.ReplyError("ERR MAXSIZE must be a positive integer")
	errReadCounts   = command.ReplyError("ERR MAXCOUNT must be greater than or equal to COUNT")
	errReadNew      = command.ReplyError(
		"ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.")
	errReadNoGroup = command.ReplyError("ERR Missing GROUP option for XREADGROUP")
	errReadDollar  = command.ReplyError(
		"ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.")
	errReadPlus = command.ReplyError(
		"ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set.")
)

// readArgs is XREAD or XREADGROUP parsed, but for the IDs.
type readArgs struct {
	grouped         bool // XREADGROUP
	group, consumer []byte
	limits          readLimits
	noAck           bool
	claim           bool
	minIdle         int64 // CLAIM's min-idle-time, in milliseconds
	block           bool
	until           clock.UnixMilli // BLOCK deadline; see command.Timeout.At
	keys            int             // index of the first key argument
	n               int             // how many streams
}

// id is the argument that is the ID of stream i.
func (p *readArgs) id(i int) int { return p.keys + p.n + i }

// parseRead reads the options, and STREAMS key … id …
func parseRead(c *command.Ctx, grouped bool) (p readArgs, err error) {
	p.grouped = grouped
	a := c.Args(1)
	for a.More() && p.keys == 0 {
		switch {
		case a.Option("block"):
			p.block = true
			if p.until, err = c.TimeoutMillis(a.Next()); err != nil {
				a.Fail(err)
			}
		case a.Option("count"):
			p.limits.count = max(a.Int(), 0)
		case a.Option("streams"):
			p.keys = len(c.Argv) - a.Left()
			p.n = a.Left() / 2
			if a.Left()%2 != 0 {
				a.Fail(p.unbalanced())
			}
		case p.groupOption(&a):
		case a.Option("maxcount"):
			p.limits.maxCount = positive(&a, errReadMaxCount)
		case a.Option("maxsize"):
			p.limits.maxSize = positive(&a, errReadMaxSize)
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	switch {
	case a.Err() != nil:
		return p, a.Err()
	case p.keys == 0:
		return p, command.ErrSyntax
	case grouped && p.group == nil:
		return p, errReadNoGroup
	case len(c.Keys) != p.n || string(c.Keys[0].B) != string(c.Argv[p.keys]): // a name was "STREAMS"
		return p, command.ErrSyntax
	case p.limits.maxCount > 0 && p.limits.maxCount < p.limits.count:
		return p, errReadCounts
	}
	return p, nil
}

// groupOption reads GROUP group consumer, NOACK or CLAIM ms, if one of them comes next.
func (p *readArgs) groupOption(a *command.Args) bool {
	needGroup := func(err error) {
		if !p.grouped {
			a.Fail(err)
		}
	}
	switch {
	case a.Left() > 2 && a.Flag("group"):
		needGroup(errReadGroup)
		p.group, p.consumer = a.Next(), a.Next()
	case a.Flag("noack"):
		needGroup(errReadNoAck)
		p.noAck = true
	case a.Option("claim"):
		needGroup(errReadClaim)
		p.claim, p.minIdle = true, a.IntOr(errReadIdle)
		if p.minIdle < 0 {
			a.Fail(errReadIdleSign)
		}
	default:
		return false
	}
	return true
}

// positive takes an integer, and fails with err if it is not above 0.
func positive(a *command.Args, err error) int64 {
	n := a.Int()
	if n <= 0 {
		a.Fail(err)
	}
	return n
}

func (p *readArgs) unbalanced() error {
	name, sign := "xread", "$"
	if p.grouped {
		name, sign = "xreadgroup", ">"
	}
	return command.ReplyError("ERR Unbalanced '" + name + "' list of streams: for each stream key an ID or '" + sign +
		"' must be specified.")
}

// source is one of the streams to read.
type source struct {
	s     streamlog.Stream
	ok    bool // the key exists
	after streamlog.ID
}

// fewStreams is the number of streams that a command can read without allocating.
const fewStreams = 4

// onlyNew represents XREADGROUP's ">", which asks for entries not yet delivered to the group.
var onlyNew = streamlog.MaxID

// openSource looks up the i-th stream and parses the ID after which to read.
func (p *readArgs) openSource(c *command.Ctx, i int) (from source, err error) {
	k, text := c.Keys[i], c.Argv[p.id(i)]
	if from.s, from.ok, err = read(c, k); err != nil {
		return from, err
	}
	if p.grouped {
		there := from.ok
		if there {
			_, there = from.s.FindGroup(p.group)
		}
		if !there {
			return from, command.ReplyError("NOGROUP No such key '" + command.Text(k.B) + "' or consumer group '" +
				command.Text(p.group) + "' in XREADGROUP with GROUP option")
		}
	}
	switch {
	case isMark(text, '$') && p.grouped:
		return from, errReadDollar
	case isMark(text, '+') && p.grouped:
		return from, errReadPlus
	case isMark(text, '>') && !p.grouped:
		return from, errReadNew
	case isMark(text, '>'):
		from.after = onlyNew
	case isMark(text, '$') && from.ok:
		from.after = from.s.LastID()
	case isMark(text, '+') && from.ok && from.s.Len() > 0:
		from.after = from.s.LastValidID().Prev()
	case isMark(text, '$'), isMark(text, '+'):
	default:
		from.after, err = parseID(text)
	}
	return from, err
}

// hasEntriesAfter reports whether s has entries after id.
func hasEntriesAfter(s streamlog.Stream, id streamlog.ID) bool {
	return s.Len() > 0 && id.Less(s.LastID()) && id.Less(s.LastValidID())
}

// runXRead answers XREAD: each stream's entries after the given ID.
func runXRead(c *command.Ctx) error {
	p, err := parseRead(c, false)
	if err != nil {
		return err
	}
	var few [fewStreams]source
	streams := few[:0]
	for i := range p.n {
		from, err := p.openSource(c, i)
		if err != nil {
			return err
		}
		streams = append(streams, from)
	}
	r := newReading(c.W, p.limits)
	for i, from := range streams {
		lookedUp(c, c.Keys[i], from.ok)
		if from.ok && hasEntriesAfter(from.s, from.after) {
			r.begin(c.Argv[p.keys+i])
			for it := rangeFrom(from.s, from.after); r.wants() && it.Next(); {
				replyEntry(c.W, &it)
				r.accept()
			}
			r.endStream()
		}
	}
	if r.end() {
		return nil
	}
	if p.block && c.MayBlock() { // resolve "$" now, so that the retry reads from the same ID
		c.Argv = slices.Clone(c.Argv) // MONITOR shows what the client sent
		for i, from := range streams {
			if isMark(c.Argv[p.id(i)], '$') {
				c.Argv[p.id(i)] = from.after.AppendText(nil)
			}
		}
	}
	return p.wait(c, streams)
}

// wait blocks a read that found nothing, or replies with null if it may not block.
func (p *readArgs) wait(c *command.Ctx, streams []source) error {
	if !p.block || !c.MayBlock() {
		c.W.NullArray()
		return nil
	}
	if wait := c.Resumed; wait != nil && wait.OnKeys() {
		// Each new entry reruns the commands of all blocked consumers, so blocking again should not allocate.
		wait.Keys.RetryAt = p.nextClaim(streams)
		return wait
	}
	keys := command.KeyWait{Any: c.Keys, Class: stream.Name, WakeOnDelete: p.grouped, RetryAt: p.nextClaim(streams)}
	return command.WaitForKeys(keys, p.until)
}
