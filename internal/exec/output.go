package exec

import (
	"math"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
)

// This file carries replies from handlers to connections.
//
// All handlers of a tick append to one buffer, which belongs to the loop. The output type tracks which part of it goes
// to which session, drops the replies that a client does not want, and holds output back until the changes that it
// reports are durable.

// tickBudget is how much output ends a tick, in bytes. The loop then sends it and checks
// the clients' limits before there is more.
const tickBudget = 1 << 20

// output is the replies of one worker.
type output struct {
	writer resp.Writer // handlers write here
	w      *worker

	unqueued   int  // offset in writer.Buf of the first byte not yet queued
	replyStart int  // offset in writer.Buf of the running command's reply
	bypassed   int  // bytes of the current reply that bypassed writer.Buf
	budgetEnd  int  // length of writer.Buf at which the tick ends
	readyFirst bool // Loop.ReadyFirst has been called in this tick
	pushed     bool // output was pushed, so endTurn must call awaitDurability
	detached   detachedReply
	group      groupWait
}

// groupWait is what the output of a tick waits for in a quorum group.
type groupWait struct {
	on        bool   // the server is in a quorum group
	since     uint64 // the end of the feed when the tick began
	committed uint64 // the committed feed offset when the tick began
	// keyed is an offset in writer.Buf. The unqueued output before it depends only on known keys, so it waits for
	// barrier instead of the whole feed.
	keyed int
	// barrier is the feed offset after the last change to any key that the output before keyed depends on.
	barrier uint64
	// exempt is an offset in writer.Buf, at most keyed. The unqueued output before it waits for no commit.
	exempt int
}

// beginTick borrows the loop's buffer.
func (o *output) beginTick() {
	o.writer.Buf = o.w.turn.loop.Out
	o.readyFirst = false
	o.group = groupWait{since: math.MaxUint64}
	if g := o.w.engine.Durability.group.Load(); g != nil {
		o.group = groupWait{on: true, committed: g.Committed(), since: o.w.engine.Feed.End()}
	}
}

// startBudget allows the tick tickBudget more bytes of output.
func (o *output) startBudget() {
	o.budgetEnd = len(o.writer.Buf) + tickBudget
	o.writer.Limit = o.budgetEnd + tickBudget // so that an ordinary reply need not ask
}

// chargeShared counts n bytes of a pinned string toward the tick's output budget. They count a third, because they take
// no memory. A tick's output then still fits into what a loop writes to a socket in one turn.
func (o *output) chargeShared(n int) { o.budgetEnd -= n / 3 }

// mayGrow implements resp.Writer.MayGrow. The buffer grows in place, so only the next step has to fit. A primary or an
// AOF gets no replies, and must not be refused anything.
func (o *output) mayGrow(size int) bool {
	c, limit := o.w.turn.command, size+tickBudget
	if command.CheckRoom(c, limit-len(o.writer.Buf)) != nil {
		o.budgetEnd = 0 // the low limit must not apply to other requests, so they wait for the next tick
		if !command.OwesReply(c, size) {
			return false
		}
		limit = size + command.ShortReply
	}
	o.writer.Limit = limit
	return true
}

// full reports whether the tick has used up its output budget and has to end.
func (o *output) full() bool { return len(o.writer.Buf) >= o.budgetEnd }

// endTick returns the buffer to the loop.
func (o *output) endTick() { o.w.turn.loop.Out, o.writer.Buf = o.writer.Buf, nil }

// switchTo queues the replies of the current session and directs further ones to s,
// which may be nil.
func (o *output) switchTo(s *session.Session) {
	o.w.users.settle()
	o.queue(len(o.writer.Buf))
	o.w.turn.session, o.unqueued = s, len(o.writer.Buf)
	o.group.keyed, o.group.barrier, o.group.exempt = 0, 0, 0
	if s != nil {
		o.writer.Proto3 = s.Proto3
	}
}

// beginReply notes that the reply of the running command starts here.
func (o *output) beginReply() { o.replyStart, o.bypassed = len(o.writer.Buf), 0 }

// size is the length of the running command's reply so far, in bytes.
func (o *output) size() int { return len(o.writer.Buf) - o.replyStart + o.bypassed }

// written returns the buffered part of the running command's reply. It is valid until the next write.
func (o *output) written() []byte { return o.writer.Buf[min(o.replyStart, len(o.writer.Buf)):] }

// truncate drops the output from offset mark on. It returns false if some of that has been
// handed to the connection already, as large strings are.
func (o *output) truncate(mark int) bool {
	o.detached.dropFrom(mark)
	sent := o.w.turn.session != nil && o.unqueued > mark
	if sent {
		mark = o.unqueued
	}
	o.writer.Buf = o.writer.Buf[:mark]
	return !sent
}

// endReply applies CLIENT REPLY to the reply that s has just got.
func (o *output) endReply(s *session.Session) {
	if s.Is(session.Muted | session.ReplySkip) {
		o.mute(s)
	}
}

// narrowBarrier lets the reply to c wait only until the changes to its own keys are committed, instead of the whole
// feed. The server must be in a quorum group.
func (o *output) narrowBarrier(c *command.Ctx) {
	g := &o.group
	followsOtherOutput := o.replyStart > max(o.unqueued, g.keyed)
	if followsOtherOutput {
		return
	}
	if o.replyStart <= max(o.unqueued, g.exempt) && o.w.engine.Durability.isExempt(c) {
		g.keyed, g.exempt = len(o.writer.Buf), len(o.writer.Buf)
	} else if g.committed >= o.w.engine.Feed.End() { // there is nothing uncommitted to see
		g.keyed = len(o.writer.Buf)
	} else if usesOnlyItsKeys(c) {
		barrier := o.w.engine.Durability.group.Load().offsets.of(c.Keys)
		g.keyed, g.barrier = len(o.writer.Buf), max(g.barrier, barrier)
	}
}

func (o *output) mute(s *session.Session) {
	if text := o.written(); s.Is(session.SlotImport) && len(text) > 0 && text[0] == '-' {
		s.Link.(session.Import).Failed(text)
	}
	if s.Is(session.Muted) {
		o.writer.Buf = o.writer.Buf[:o.replyStart]
	}
	s.Set(session.ReplySkipping, s.Is(session.ReplySkip))
	s.Set(session.ReplySkip, false)
}

// checkLimit closes the current session if its unqueued replies reach its output limit.
func (o *output) checkLimit() {
	if n := len(o.writer.Buf) - o.unqueued + o.detached.bytes; n > smallReply {
		o.w.limits.checkReply(o.w.turn.session, n)
	}
}

// showEarlier updates the loop's view of the reply buffer, so that a hand-over can send the replies written so far.
// Call it before a command that may be preempted.
func (o *output) showEarlier() { o.w.turn.loop.Out = o.writer.Buf }

// handOver queues the replies that precede that of the preempted command. Unlike queueEarlier, it does not touch
// o.writer, which the handler may still be using on another goroutine.
func (o *output) handOver() {
	if s, n := o.w.turn.session, o.replyStart-o.unqueued; n > 0 {
		s.Usage.NetOut += uint64(n)
		o.w.turn.loop.Queue(s.Conn, o.unqueued, o.replyStart)
		o.unqueued = o.replyStart
	}
}

// rejoin is called when a detached command is back on its loop. It resets the offsets in o.group, because the reply
// buffer has changed meanwhile.
func (o *output) rejoin() { o.group.keyed, o.group.exempt = 0, 0 }

// queueEarlier hands the replies before that of the running command to the loop.
func (o *output) queueEarlier() {
	o.queue(o.replyStart)
	o.w.turn.loop.Out = o.writer.Buf
}

// queue hands the current session's output up to offset end to the loop.
func (o *output) queue(end int) {
	s, n := o.w.turn.session, end-o.unqueued
	if s == nil || n <= 0 {
		return
	}
	if n > smallReply {
		o.w.limits.checkReply(s, n)
	}
	s.Usage.NetOut += uint64(n)
	o.w.turn.loop.Out = o.writer.Buf
	switch {
	case end <= o.group.exempt:
		o.w.turn.loop.QueueExempt(s.Conn, o.unqueued, end)
	case end <= o.group.keyed:
		o.w.turn.loop.QueueAfter(s.Conn, o.unqueued, end, o.group.barrier)
	default:
		o.w.turn.loop.Queue(s.Conn, o.unqueued, end)
	}
	o.unqueued = end
}

// beginMessages returns the buffer to the loop, so that the caller can append messages
// for any session to loop.Out. They follow all replies so far.
func (o *output) beginMessages() {
	o.pushed = true
	if !o.w.turn.ticking {
		return
	}
	if !o.readyFirst {
		o.readyFirst = true
		o.w.turn.loop.ReadyFirst()
	}
	o.queue(len(o.writer.Buf))
	o.w.turn.loop.Out = o.writer.Buf
}

// endMessages borrows the buffer again. The next reply follows the messages.
func (o *output) endMessages() {
	if o.w.turn.ticking {
		o.writer.Buf = o.w.turn.loop.Out
		o.unqueued, o.replyStart = len(o.writer.Buf), len(o.writer.Buf)
	}
}

// push sends a copy of b to s, after the output that is queued for it. It runs on the
// loop of s.
func (o *output) push(s *session.Session, b []byte) {
	s.Usage.NetOut += uint64(len(b))
	s.Conn.Write(b)
	o.pushed = true
}

// awaitDurability holds the turn's output back until the whole feed is durable. That
// covers what its commands wrote, and what they read of other clients' writes.
func (o *output) awaitDurability() {
	if end, done := o.w.engine.Durability.Flush(); !done {
		o.w.turn.loop.SetBarrier(end)
	}
}

// awaitTick holds the tick's replies back until the feed is durable. In a quorum group they also wait for confirmation
// that the server was still the leader.
func (o *output) awaitTick() {
	if g := o.w.engine.Durability.group.Load(); g != nil {
		o.w.turn.loop.SetBarrier(g.Confirm(o.group.since))
	}
	o.awaitDurability()
}

// endTurn holds any pushed output back until the feed is durable. It is called at the end of turns other than ticks.
func (o *output) endTurn() {
	if o.pushed {
		o.pushed = false
		o.awaitDurability()
	}
}
