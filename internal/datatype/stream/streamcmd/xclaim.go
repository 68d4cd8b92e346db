package streamcmd

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

const (
	errClaimIdle      = command.ReplyError("ERR Invalid min-idle-time argument for XCLAIM")
	errClaimIdleOpt   = command.ReplyError("ERR Invalid IDLE option argument for XCLAIM")
	errClaimTime      = command.ReplyError("ERR Invalid TIME option argument for XCLAIM")
	errClaimRetry     = command.ReplyError("ERR Invalid RETRYCOUNT option argument for XCLAIM")
	errAutoClaimIdle  = command.ReplyError("ERR Invalid min-idle-time argument for XAUTOCLAIM")
	errAutoClaimCount = command.ReplyError("ERR COUNT must be > 0")
	errAutoClaimHuge  = command.ReplyError(
		"ERR Insufficient memory, failed allocating transient memory, COUNT too high.")
)

// claim is an XCLAIM or XAUTOCLAIM under way.
type claim struct {
	c          *command.Ctx
	m          keyspace.Mutable
	s          streamlog.Stream
	g          streamlog.Group
	to         streamlog.Consumer
	created    bool // the consumer is new
	idle       int64
	at         clock.UnixMilli // the delivery time to record
	retry      int64           // RETRYCOUNT; if negative, the delivery count is incremented
	force      bool
	justID     bool
	propagated bool
	trial      bool // only the reply is written
}

// open looks up stream and group, for changes.
func (p *claim) open() error {
	m, s, ok, err := readToChange(p.c, p.c.Keys[0])
	if err != nil {
		return err
	}
	if ok {
		p.m, p.s = m, s
		p.g, ok = s.FindGroup(p.c.Arg(2))
	}
	if !ok {
		return errPending(p.c)
	}
	return nil
}

// fits reports whether the reply has room, by a trial of run. It cannot be kept, since an ID may be named twice.
func (p *claim) fits(run func()) bool {
	mark := p.c.W.Mark()
	p.trial = true
	fitted := p.c.ReplyFirst(run)
	p.trial, p.c.W.Buf = false, p.c.W.Buf[:mark]
	return fitted
}

// begin finds or creates the claiming consumer.
func (p *claim) begin() {
	p.c.NoEffect()
	p.to, p.created = addConsumer(p.c, &p.m, p.c.Arg(1), p.g, p.c.Arg(3))
	p.to.SetSeen(p.c.Now())
}

// end propagates the creation of a new consumer, unless a propagated XCLAIM already implies it.
func (p *claim) end() {
	if p.created && !p.propagated {
		propagateConsumer(p.c, p.c.Arg(1), p.g, p.c.Arg(3))
	}
}

// drop removes a pending entry whose stream entry has been deleted. text is the ID as the client wrote it, or nil.
func (p *claim) drop(id streamlog.ID, text []byte, n streamlog.Nack) {
	if p.trial {
		return
	}
	p.m.Amended(1)
	switch {
	case n.Released(): // XCLAIM would have to name a consumer
		propagateIDs(p.c, []streamlog.ID{id}, wordXAck, p.c.Arg(1), p.g.Name())
	case p.c.Propagating():
		propagateClaim(p.c, p.c.Arg(1), p.g, id, text, n)
	}
	p.g.Ack(id)
}

// take assigns the pending entry n to the consumer and replies with it. The iterator is at that entry. text is the ID
// as the client wrote it, or nil.
func (p *claim) take(it *streamlog.Iter, text []byte, n streamlog.Nack) {
	id := it.ID()
	if p.justID {
		replyID(p.c.W, id)
	} else {
		replyEntry(p.c.W, it)
	}
	if p.trial {
		return
	}
	p.g.Give(id, n, p.to)
	count := n.Count()
	switch {
	case p.retry >= 0:
		count = uint64(p.retry)
	case !p.justID:
		count = oneMore(count)
	}
	n.Set(p.at, count)
	p.to.SetActive(p.c.Now())
	delivered(p.c, &p.m, p.g)
	p.propagated = true
	if p.c.Propagating() {
		propagateClaim(p.c, p.c.Arg(1), p.g, id, text, n)
	}
}

// idles reports whether n lies idle for long enough.
func (p *claim) idles(n streamlog.Nack) bool {
	return p.idle <= 0 || n.Released() || p.c.Now().MillisSince(n.Time()) >= p.idle
}

// claimArgs holds the parsed arguments of XCLAIM.
type claimArgs struct {
	claim
	ids  [][]byte
	last streamlog.ID // LASTID; zero: not given
}

// takeIDs collects the arguments after min-idle-time, up to the first that is not an ID.
func (p *claimArgs) takeIDs() {
	all := p.c.Argv[5:]
	for i, b := range all {
		if _, err := parseID(b); err != nil {
			all = all[:i]
			break
		}
	}
	p.ids = all
}

// parseOptions reads [IDLE ms] [TIME ms] [RETRYCOUNT n] [FORCE] [JUSTID]
// [LASTID id] behind the IDs.
func (p *claimArgs) parseOptions() error {
	now := p.c.Now()
	p.at, p.retry = streamlog.Never, -1
	a := p.c.Args(5 + len(p.ids))
	for a.More() {
		switch {
		case a.Flag("force"):
			p.force = true
		case a.Flag("justid"):
			p.justID = true
		case a.Option("idle"):
			p.at = now.AddMillis(-intOr(&a, errClaimIdleOpt))
		case a.Option("time"):
			p.at = clock.UnixMilli(intOr(&a, errClaimTime))
		case a.Option("retrycount"):
			p.retry = intOr(&a, errClaimRetry)
		case a.Option("lastid"):
			var err error
			if p.last, err = parseID(a.Next()); err != nil {
				a.Fail(err)
			}
		default:
			a.Fail(command.ReplyError("ERR Unrecognized XCLAIM option '" + command.Text(a.Next()) + "'"))
		}
	}
	inFuture := p.at > now && !fromPrimary(p.c) // the primary's clock may be ahead
	if p.at < 0 || inFuture {
		p.at = now
	}
	return a.Err()
}

// intOr is the next argument as an integer; otherwise it fails with err.
func intOr(a *command.Args, err error) int64 {
	n, ok := num.ParseInt(a.Next())
	if !ok {
		a.Fail(err)
	}
	return n
}

// runXClaim answers XCLAIM key group consumer min-idle-time id … [options]: the
// entries that the consumer got.
func runXClaim(c *command.Ctx) error {
	p := claimArgs{claim: claim{c: c}}
	if err := p.open(); err != nil {
		return err
	}
	var ok bool
	if p.idle, ok = num.ParseInt(c.Arg(4)); !ok {
		return errClaimIdle
	}
	p.takeIDs()
	if err := p.parseOptions(); err != nil {
		return err
	}
	if !p.justID && !p.fits(func() { p.all() }) {
		return nil
	}
	moved := p.g.LastID().Less(p.last)
	if moved {
		p.g.SetLastID(p.last)
	}
	p.begin()
	mark, effects := c.W.Mark(), c.Tx.Changes()
	c.W.PatchArray(mark, p.all())
	p.end()
	if moved && c.Tx.Changes() == effects {
		p.m.Amended(1)
		propagateGroupID(c, c.Arg(1), p.g)
	}
	return nil
}

// all claims the named entries, and returns how many it answered.
func (p *claimArgs) all() (n int) {
	for _, text := range p.ids {
		if p.one(text) {
			n++
		}
	}
	return n
}

// one claims one entry and reports whether it answered.
func (p *claimArgs) one(text []byte) bool {
	id, _ := parseID(text)
	n, pending := p.g.FindPending(id)
	it := p.s.Range(id, id, false)
	if !it.Next() {
		if pending {
			p.drop(id, text, n)
		}
		return false
	}
	switch {
	case !pending && !p.force:
		return false
	case !pending && !p.trial:
		n = p.g.AddPending(id, p.to, p.c.Now(), 1)
	case pending && !p.idles(n):
		return false
	}
	p.take(&it, text, n)
	return true
}

const (
	autoClaimCount    = 100       // entries that XAUTOCLAIM returns at most by default
	autoClaimAttempts = 10        // pending entries scanned per requested entry
	autoClaimMost     = 1<<59 - 1 // the largest COUNT
	autoClaimHuge     = 1 << 43   // more entries than there can be memory for
)

// autoClaim is XAUTOCLAIM parsed.
type autoClaim struct {
	claim
	from  streamlog.ID
	count int64
}

// parse reads XAUTOCLAIM key group consumer min-idle-time start [COUNT n]
// [JUSTID].
func (p *autoClaim) parse() (err error) {
	p.count, p.at, p.retry = autoClaimCount, p.c.Now(), -1
	a := p.c.Args(4)
	p.idle = intOr(&a, errAutoClaimIdle)
	start := a.Next()
	if a.Err() != nil {
		return a.Err()
	}
	if p.from, err = parseLow(start); err != nil {
		return err
	}
	for a.More() {
		switch {
		case a.Option("count"):
			p.count = intOr(&a, errAutoClaimCount)
			if p.count < 1 || p.count > autoClaimMost {
				a.Fail(errAutoClaimCount)
			}
		case a.Flag("justid"):
			p.justID = true
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	return a.Err()
}

// runXAutoClaim answers XAUTOCLAIM: the next cursor, the claimed entries, and the pending IDs whose entries had been
// deleted.
func runXAutoClaim(c *command.Ctx) error {
	p := autoClaim{claim: claim{c: c}}
	if err := p.parse(); err != nil {
		_, _, _, _ = readToChange(c, c.Keys[0]) // a missing key still sends a keymiss event
		return err
	}
	if err := p.open(); err != nil {
		return err
	}
	if p.count >= autoClaimHuge {
		return errAutoClaimHuge
	}
	if !p.fits(func() { p.run() }) {
		return nil
	}
	p.begin()
	w := c.W
	w.Array(3)
	head := w.Mark()
	gone, next, n := p.run()
	w.PatchArray(head, n)
	insertID(w, head, next)
	w.Array(len(gone))
	for _, id := range gone {
		replyID(w, id)
	}
	p.end()
	return nil
}

// run scans the pending entries and claims the idle ones. It returns the IDs of deleted entries, the next cursor, and
// the number claimed.
func (p *autoClaim) run() (gone []streamlog.ID, next streamlog.ID, n int) {
	attempts, count := p.count*autoClaimAttempts, p.count
	it, entries := p.g.PendingFrom(p.from), p.s.Finder()
	for ; attempts > 0 && count > 0 && it.Ok(); attempts-- {
		id, nack := it.ID(), it.Nack()
		entry, there := entries.Find(id)
		switch {
		case !there:
			p.drop(id, nil, nack)
			gone = append(gone, id)
			count--
			if !p.trial {
				it = p.g.PendingFrom(id)
				continue
			}
		case p.idles(nack):
			p.take(entry, nil, nack)
			count--
			n++
		}
		it.Next()
	}
	if it.Ok() {
		next = it.ID()
	}
	return gone, next, n
}

// insertID puts the reply that is an ID in front of what was appended since mark.
func insertID(w *resp.Writer, mark int, id streamlog.ID) {
	end := len(w.Buf)
	replyID(w, id)
	var reply [streamlog.MaxIDLen + 16]byte
	n := copy(reply[:], w.Buf[end:])
	copy(w.Buf[mark+n:], w.Buf[mark:end])
	copy(w.Buf[mark:], reply[:n])
}
