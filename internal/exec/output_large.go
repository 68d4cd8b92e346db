package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/bigbuf"
)

// minSharedOutput is the size in bytes from which connections share their output instead of copying it.
const minSharedOutput = 256 << 10

// sendLarge implements resp.Writer.Large. It writes a stored string straight to the socket, while its partition is
// locked. If much of it remains unsent, the connection pins the string and sends the rest later. Further strings of the
// same reply, and those in a pipeline of reads, are only pinned, so that they are sent together, in full packets.
func (o *output) sendLarge(b []byte, end string) (sent int) {
	t := &o.w.turn
	if t.session == nil {
		return 0
	}
	if o.group.on && o.w.engine.Durability.isExempt(t.command) { // only output in the buffer can be exempt
		return 0
	}
	since, present := t.tx.Locks.EndPreemption()
	if present {
		defer t.resumeSection(since != 0)
	}
	if !present || t.handedOver {
		return o.keepLarge(b, end)
	}
	o.queueKept()
	return o.sendFromLoop(b, end)
}

// mayLeaveEarly reports whether a string of the running reply may go to the connection before the rest. It
// must not if the reply can still be taken back.
func (o *output) mayLeaveEarly(b []byte) bool {
	s, c := o.w.turn.session, o.w.turn.command
	return len(b) >= resp.LargeMin && (!c.Nested() || plainTransaction(s)) &&
		!s.Is(session.Closing|session.Muted|session.ReplySkip)
}

func (o *output) sendFromLoop(b []byte, end string) (sent int) {
	s, c, l := o.w.turn.session, o.w.turn.command, o.w.turn.loop
	to := len(o.writer.Buf)
	o.w.limits.checkReply(s, to-o.unqueued+s.Conn.Pending())
	if s.Conn.Closed() {
		return len(b) + len(end) // discard the string
	}
	if !o.mayLeaveEarly(b) {
		return 0
	}
	l.Out = o.writer.Buf
	var shared *bigbuf.Shared
	if o.w.window.onlyReadsFollow(s) { // one write for several replies saves system calls, and fills the packets
		shared = shareString(c, b, len(b))
	}
	if shared == nil && o.maySendAtOnce() {
		sent = l.Send(s.Conn, o.unqueued, to, b, end)
	} else {
		l.Queue(s.Conn, o.unqueued, to)
	}
	if shared == nil {
		shared = shareString(c, b, len(b)-sent)
	}
	if shared != nil {
		l.QueueShared(s.Conn, shared, sent)
		o.chargeShared(len(b) - sent)
		sent = len(b)
	}
	s.Usage.NetOut += uint64(to - o.unqueued + sent)
	o.unqueued = to
	o.bypassed += sent
	return sent
}

// maySendAtOnce reports whether a string of the running reply may be written to the socket before the command ends.
// A reply must not leave before the changes that it shows are durable.
func (o *output) maySendAtOnce() bool {
	c := o.w.turn.command
	return o.bypassed == 0 && !c.Spec.Is(command.Write) && !c.Nested() && o.w.engine.Durability.reached()
}

// shareString returns a reference that keeps the bytes of b available until a connection has sent them. unsent is the
// number of bytes still to send. It returns nil if those have to be copied to the reply buffer, or if that is cheaper.
func shareString(c *command.Ctx, b []byte, unsent int) *bigbuf.Shared {
	if unsent < resp.LargeMin {
		return nil
	}
	return bigbuf.Pin(c.Tx.Keyspace().Space(), b)
}

// plainTransaction reports whether s runs a transaction that only reads its keys. Any other transaction may mute the
// reply, put messages before it, yield in a script, or be aborted for lack of memory.
func plainTransaction(s *session.Session) bool {
	q := s.Multi.Queue
	return q != nil && !q.Control && q.NeedsAll == nil && !q.Scripts && q.Flags&command.Write == 0
}
