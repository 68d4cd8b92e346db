package exec

import (
	"sigrun/internal/exec/session"
	"sigrun/internal/sys/bigbuf"
)

// detachedReply holds the large strings in the reply of a detached command, until the command rejoins its loop and can
// queue them.
type detachedReply struct {
	strings []keptString
	bytes   int  // total length of strings
	tooLong bool // strings were dropped, because the connection has to close
}

// keptString is a large string that is sent as if it were inserted in the reply buffer at offset at.
type keptString struct {
	at     int
	shared *bigbuf.Shared
}

// keepLarge saves a large reply string for queueKept, while the worker is detached or has handed over its loop. It
// returns the number of bytes that the caller need not copy to the reply buffer.
func (o *output) keepLarge(b []byte, end string) (kept int) {
	s, a := o.w.turn.session, &o.detached
	if s.Is(session.Closing) || o.w.limits.reachesLimit(s, o.size()) {
		a.tooLong = true
		return len(b) + len(end)
	}
	if !o.mayLeaveEarly(b) {
		return 0
	}
	shared := shareString(o.w.turn.command, b, len(b))
	if shared == nil {
		return 0
	}
	a.strings = append(a.strings, keptString{len(o.writer.Buf), shared})
	a.bytes += len(b)
	o.bypassed += len(b)
	return len(b)
}

// queueKept queues the large strings that keepLarge saved, and the reply up to the last of them. Call it after a
// command that may have been preempted, once its worker has the loop again.
func (o *output) queueKept() {
	if o.detached.bytes > 0 || o.detached.tooLong {
		o.queueKeptSlow()
	}
}

func (o *output) queueKeptSlow() {
	s := o.w.turn.session
	if o.detached.tooLong {
		o.w.limits.closeForOutput(s)
	}
	o.w.limits.checkReply(s, len(o.writer.Buf)-o.unqueued+o.detached.bytes)
	for _, kept := range o.detached.strings {
		size := len(kept.shared.Bytes())
		o.queue(kept.at)
		s.Usage.NetOut += uint64(size)
		o.chargeShared(size)
		o.w.turn.loop.QueueShared(s.Conn, kept.shared, 0)
	}
	o.detached = detachedReply{}
}

// dropFrom releases the strings that come after offset mark of the reply buffer.
func (a *detachedReply) dropFrom(mark int) {
	for last := len(a.strings) - 1; last >= 0 && a.strings[last].at > mark; last-- {
		a.bytes -= len(a.strings[last].shared.Bytes())
		a.strings[last].shared.Release()
		a.strings = a.strings[:last]
	}
}
