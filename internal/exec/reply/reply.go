// Package reply carries replies from handlers to connections.
//
// All handlers of a tick append to one buffer, which belongs to the loop. This
// package knows which part of it goes to which session, drops the replies that a
// client does not want, and holds output back until the changes that it reports
// are durable.
package reply

import (
	"math"

	"sigrun/internal/command"
	"sigrun/internal/exec/effects"
	"sigrun/internal/exec/limits"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/turn"
	"sigrun/internal/net/resp"
)

// tickBudget is how much output ends a tick, in bytes. The loop then sends it and checks
// the clients' limits before there is more.
const tickBudget = 1 << 20

// Output is the replies of one worker.
type Output struct {
	W          resp.Writer // handlers write here
	Turn       *turn.Turn
	Guard      *limits.Guard
	Durability *effects.Durability

	unqueued   int  // offset in W.Buf of the first byte that the loop does not know of
	replyStart int  // offset in W.Buf of the running command's reply
	bypassed   int  // bytes of that reply that did not go through W.Buf
	budgetEnd  int  // length of W.Buf at which the tick ends
	readyFirst bool // the loop knows that replies leave before messages in this tick
	pushed     bool // there is output that no tick may make durable
	detached   detachedReply
	group      groupWait
}

// groupWait is what the output of a tick waits for in a quorum group.
type groupWait struct {
	on        bool   // the server is a member
	since     uint64 // the end of the feed when the tick began
	committed uint64 // and how much of it was committed
	keyed     int    // the unqueued output up to this offset in W.Buf is about known keys only,
	barrier   uint64 // whose changes end here in the feed
	exempt    int    // the unqueued output up to this offset waits for nothing; at most keyed
}

// BeginTick borrows the loop's buffer.
func (o *Output) BeginTick() {
	o.W.Buf = o.Turn.Loop.Out
	o.readyFirst = false
	o.group = groupWait{on: o.Durability.Grouped(), since: math.MaxUint64}
	if o.group.on {
		o.group.committed, o.group.since = o.Durability.Committed(), o.Durability.Feed.End()
	}
}

// StartBudget starts counting the output that ends the tick.
func (o *Output) StartBudget() { o.budgetEnd = len(o.W.Buf) + tickBudget }

// Full reports whether the tick has produced enough output.
func (o *Output) Full() bool { return len(o.W.Buf) >= o.budgetEnd }

// EndTick returns the buffer to the loop.
func (o *Output) EndTick() { o.Turn.Loop.Out, o.W.Buf = o.W.Buf, nil }

// SwitchTo queues the replies of the current session and directs further ones to s,
// which may be nil.
func (o *Output) SwitchTo(s *session.Session) {
	o.queue(len(o.W.Buf))
	o.Turn.Session, o.unqueued = s, len(o.W.Buf)
	o.group.keyed, o.group.barrier, o.group.exempt = 0, 0, 0
	if s != nil {
		o.W.Proto3 = s.Proto3
	}
}

// BeginReply notes that the reply of the running command starts here.
func (o *Output) BeginReply() { o.replyStart, o.bypassed = len(o.W.Buf), 0 }

// Size is the length of the running command's reply so far, in bytes.
func (o *Output) Size() int { return len(o.W.Buf) - o.replyStart + o.bypassed }

// Written returns the buffered part of that reply. It is valid until the next write.
func (o *Output) Written() []byte { return o.W.Buf[min(o.replyStart, len(o.W.Buf)):] }

// TakeBack drops the output from offset mark on. It returns false if some of that has been
// handed to the connection already, as large strings are.
func (o *Output) TakeBack(mark int) bool {
	o.detached.dropFrom(mark)
	sent := o.Turn.Session != nil && o.unqueued > mark
	if sent {
		mark = o.unqueued
	}
	o.W.Buf = o.W.Buf[:mark]
	return !sent
}

// EndReply applies CLIENT REPLY to the reply that s has just got.
func (o *Output) EndReply(s *session.Session) {
	if s.Is(session.Muted | session.ReplySkip) {
		o.mute(s)
	}
}

// WaitForKeys lets the reply that c has just ended wait only for the changes of its own keys. It matters in a group,
// where other output waits for the whole feed.
func (o *Output) WaitForKeys(c *command.Ctx) {
	if o.group.on {
		o.waitForKeys(c)
	}
}

func (o *Output) waitForKeys(c *command.Ctx) {
	g := &o.group
	followsOtherOutput := o.replyStart > max(o.unqueued, g.keyed)
	if followsOtherOutput {
		return
	}
	if o.replyStart <= max(o.unqueued, g.exempt) && o.Durability.IsExempt(c) {
		g.keyed, g.exempt = len(o.W.Buf), len(o.W.Buf)
	} else if g.committed >= o.Durability.Feed.End() { // there is nothing uncommitted to see
		g.keyed = len(o.W.Buf)
	} else if barrier, ok := o.Durability.BarrierOf(c); ok {
		g.keyed, g.barrier = len(o.W.Buf), max(g.barrier, barrier)
	}
}

func (o *Output) mute(s *session.Session) {
	if text := o.Written(); s.Is(session.SlotImport) && len(text) > 0 && text[0] == '-' {
		s.Link.(session.Import).Failed(text)
	}
	if s.Is(session.Muted) {
		o.W.Buf = o.W.Buf[:o.replyStart]
	}
	s.Set(session.ReplySkipping, s.Is(session.ReplySkip))
	s.Set(session.ReplySkip, false)
}

// CheckLimit closes the current session if its unqueued replies reach its output limit.
func (o *Output) CheckLimit() {
	if n := len(o.W.Buf) - o.unqueued + o.detached.bytes; n > limits.SmallReply {
		o.Guard.CheckReply(o.Turn.Session, n)
	}
}

// ShowEarlier lets the loop see the replies so far. It precedes a command that may be preempted.
func (o *Output) ShowEarlier() { o.Turn.Loop.Out = o.W.Buf }

// Detach is QueueEarlier for another goroutine than the preempted handler's, which may be using W.
func (o *Output) Detach() {
	if s, n := o.Turn.Session, o.replyStart-o.unqueued; n > 0 {
		s.Usage.NetOut += uint64(n)
		o.Turn.Loop.Queue(s.Conn, o.unqueued, o.replyStart)
		o.unqueued = o.replyStart
	}
}

// Attach follows Detach when the command is back on its loop. The reply buffer has changed meanwhile.
func (o *Output) Attach() { o.group.keyed, o.group.exempt = 0, 0 }

// QueueEarlier hands the replies before that of the running command to the loop.
func (o *Output) QueueEarlier() {
	o.queue(o.replyStart)
	o.Turn.Loop.Out = o.W.Buf
}

// queue hands the current session's output up to offset end to the loop.
func (o *Output) queue(end int) {
	s, n := o.Turn.Session, end-o.unqueued
	if s == nil || n <= 0 {
		return
	}
	if n > limits.SmallReply {
		o.Guard.CheckReply(s, n)
	}
	s.Usage.NetOut += uint64(n)
	o.Turn.Loop.Out = o.W.Buf
	switch {
	case end <= o.group.exempt:
		o.Turn.Loop.QueueExempt(s.Conn, o.unqueued, end)
	case end <= o.group.keyed:
		o.Turn.Loop.QueueAfter(s.Conn, o.unqueued, end, o.group.barrier)
	default:
		o.Turn.Loop.Queue(s.Conn, o.unqueued, end)
	}
	o.unqueued = end
}

// BeginMessages returns the buffer to the loop, so that the caller can append messages
// for any session to Loop.Out. They follow all replies so far.
func (o *Output) BeginMessages() {
	o.pushed = true
	if !o.Turn.Ticking {
		return
	}
	if !o.readyFirst {
		o.readyFirst = true
		o.Turn.Loop.ReadyFirst()
	}
	o.queue(len(o.W.Buf))
	o.Turn.Loop.Out = o.W.Buf
}

// EndMessages borrows the buffer again. The next reply follows the messages.
func (o *Output) EndMessages() {
	if o.Turn.Ticking {
		o.W.Buf = o.Turn.Loop.Out
		o.unqueued, o.replyStart = len(o.W.Buf), len(o.W.Buf)
	}
}

// Push sends a copy of b to s, after the output that is queued for it. It runs on the
// loop of s.
func (o *Output) Push(s *session.Session, b []byte) {
	s.Usage.NetOut += uint64(len(b))
	s.Conn.Write(b)
	o.pushed = true
}

// AwaitDurability holds the turn's output back until the whole feed is durable. That
// covers what its commands wrote, and what they read of other clients' writes.
func (o *Output) AwaitDurability() {
	if end, done := o.Durability.Flush(); !done {
		o.Turn.Loop.SetBarrier(end)
	}
}

// AwaitTick is AwaitDurability for the replies to requests. In a group they also wait for the proof that the server was
// still the leader.
func (o *Output) AwaitTick() {
	o.Turn.Loop.SetBarrier(o.Durability.Confirm(o.group.since))
	o.AwaitDurability()
}

// EndTurn is AwaitDurability for a turn that is no tick, if it had output.
func (o *Output) EndTurn() {
	if o.pushed {
		o.pushed = false
		o.AwaitDurability()
	}
}
