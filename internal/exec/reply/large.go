package reply

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/bigbuf"
)

// ShareMin is the size in bytes from which connections share their output instead of copying it.
const ShareMin = 256 << 10

// SendLarge implements resp.Writer.Large. It writes a string from its value straight to
// the socket, while its partition is locked. If the socket leaves much of it, the connection
// pins the string and sends the rest later. Further strings of the same reply are only pinned, so
// that they leave together, in full packets.
func (o *Output) SendLarge(b []byte, end string) (sent int) {
	t := o.Turn
	if t.Session == nil {
		return 0
	}
	if o.group.on && o.Durability.IsExempt(t.Command) { // only output in the buffer can be exempt
		return 0
	}
	since, present := t.Tx.Locks.EndPreemption()
	if present {
		defer t.ResumeSection(since != 0)
	}
	if !present || t.HandedOver {
		return o.keepLarge(b, end)
	}
	o.QueueKept()
	return o.sendLarge(b, end)
}

// mayLeaveEarly reports whether a string of the running reply may go to the connection before the rest. It
// must not if the reply can still be taken back.
func (o *Output) mayLeaveEarly(b []byte) bool {
	s, c := o.Turn.Session, o.Turn.Command
	return len(b) >= resp.LargeMin && (!c.Nested() || plainTransaction(s)) &&
		!s.Is(session.Closing|session.Muted|session.ReplySkip)
}

func (o *Output) sendLarge(b []byte, end string) (sent int) {
	s, c, l := o.Turn.Session, o.Turn.Command, o.Turn.Loop
	to := len(o.W.Buf)
	o.Guard.CheckReply(s, to-o.unqueued+s.Conn.Pending())
	if s.Conn.Closed() {
		return len(b) + len(end) // nobody receives it
	}
	if !o.mayLeaveEarly(b) {
		return 0
	}
	l.Out = o.W.Buf
	// A reply must not leave before the changes that it shows are durable.
	if o.bypassed == 0 && !c.Spec.Is(command.Write) && !c.Nested() && o.Durability.Reached() {
		sent = l.Send(s.Conn, o.unqueued, to, b, end)
	} else {
		l.Queue(s.Conn, o.unqueued, to)
	}
	if shared := share(c, b, len(b)-sent); shared != nil {
		l.QueueShared(s.Conn, shared, sent)
		o.budgetEnd -= len(b) - sent // that is output too
		sent = len(b)
	}
	s.Usage.NetOut += uint64(to - o.unqueued + sent)
	o.unqueued = to
	o.bypassed += sent
	return sent
}

// share keeps b for a connection that has yet to send its last unsent bytes. It returns nil if
// copying those to the reply is cheaper.
func share(c *command.Ctx, b []byte, unsent int) *bigbuf.Shared {
	space := c.Tx.Keyspace().Space()
	switch {
	case unsent >= ShareMin:
		return bigbuf.Keep(space, b)
	case unsent >= resp.LargeMin:
		return bigbuf.Pin(space, b)
	}
	return nil
}

// plainTransaction reports whether s runs a transaction that only reads and writes its keys.
// Others may mute the reply, put messages before it, or yield in a script.
func plainTransaction(s *session.Session) bool {
	q := s.Multi.Queue
	return q != nil && !q.Control && !q.AllPartitions && !q.LinkedKeys
}
