// Package messages sends clients what they did not just ask for.
//
// Each kind of message has a sender in its own file: Events for keyspace events,
// Monitor for MONITOR, Tracker for invalidations. PUBLISH needs none. A sender
// encodes its message and gives it to the worker's pubsub.Publisher, which puts it
// into the box of every loop that has a receiver. That loop's Mailbox delivers it
// between two replies.
//
// To add a kind of message, write a sender like Monitor, add it to Parts, and call
// it where the event happens. Publisher.Publish reaches the subscribers of a channel.
// Publisher.Tell reaches one session, by its Listener.
package messages

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/effects"
	"sigrun/internal/exec/reply"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
)

// Parts is the mailbox and the senders of one worker.
type Parts struct {
	Publisher *pubsub.Publisher
	Mailbox   Mailbox
	Events    Events
	Monitor   Monitor
	Tracker   Tracker
}

// Init connects the parts to the output of their worker.
func (p *Parts) Init(out *reply.Output, all *session.Registry) {
	t := out.Turn
	p.Publisher = all.Hub.NewPublisher(t.Worker)
	p.Mailbox = Mailbox{turn: t, out: out}
	if t.Worker != session.NoWorker {
		p.Mailbox.box = all.Hub.Box(t.Worker)
	}
	p.Events = Events{turn: t, hub: all.Hub, publisher: p.Publisher, inGroup: all.Config.InGroup()}
	p.Monitor = Monitor{hub: all.Hub, publisher: p.Publisher, clock: t.Clock}
	p.Tracker = Tracker{turn: t, table: all.Tracking, config: all.Config, publisher: p.Publisher, mailbox: &p.Mailbox}
}

// BeginTurn delivers what other loops have sent. Until EndTurn, messages to the worker's
// own sessions do not wake its loop.
func (p *Parts) BeginTurn() {
	p.Publisher.Own = true
	p.Mailbox.Deliver()
}

// Locked is called when a command of s has locked its partitions. It delivers what others sent before
// they unlocked these partitions, so s never reads a change before its message.
func (p *Parts) Locked(s *session.Session) {
	if s.Push.Listener != nil {
		p.Mailbox.Deliver()
	}
}

// BeforeEffects precedes a command, transaction or script, and keeps its messages until AfterEffects. They then leave
// together. A command that starts without partitions sends each message at once, while it holds the partition in
// question.
//
// In a quorum group all messages are kept. Output waits for the feed as it is when a loop sends it, so a message must
// not reach another loop or partition before its command's effects are in the feed.
func (p *Parts) BeforeEffects(w *effects.Writer) {
	if locks := &w.Turn.Tx.Locks; locks.Held() || w.InGroup() {
		p.Publisher.Postpone(locks.All())
	}
}

// SendEarly sends the messages that the running transaction or script has caused so far, except in a quorum group.
func (p *Parts) SendEarly(w *effects.Writer) {
	if p.Publisher.Postponed() > 0 && !w.InGroup() {
		p.Publisher.SendPostponed()
	}
}

// AfterEffects follows the commit of a command, while its partitions are still locked. In a quorum group it drops the
// messages if there are changes which will never be in the feed.
func (p *Parts) AfterEffects(w *effects.Writer) {
	if p.Publisher.EndPostponing() {
		p.sendPostponed(w)
	}
}

func (p *Parts) sendPostponed(w *effects.Writer) {
	if w.InGroup() && !w.Muted && w.Local.Changed() {
		p.Publisher.ForgetPostponed()
		return
	}
	w.Turn.Tx.FlushJournal() // a receiver may search for what a message announces
	p.Publisher.SendPostponed()
}

// AfterRequest delivers the messages that follow the reply to a request. spec may be nil.
func (p *Parts) AfterRequest(s *session.Session, spec *command.Spec) {
	p.Mailbox.CatchUp(s)
	p.Mailbox.Deliver()
	if s.Push.Caching {
		endCaching(s, spec)
	}
}

// Flush sends the turn's broadcast invalidations and delivers all that waits.
func (p *Parts) Flush() {
	p.Tracker.Broadcast()
	p.Mailbox.Deliver()
}

// FlushForHandOver is Flush in the middle of a slow command, for which the invalidations of earlier commands must not
// wait. Its own may leave too: a client that reads one of its keys again waits for the partition.
func (p *Parts) FlushForHandOver() { p.Publisher.WithoutPostponing(p.Flush) }

// EndTurn ends what BeginTurn began.
func (p *Parts) EndTurn() { p.Publisher.Own = false }

// maxKept is the largest buffer that a sender keeps, in bytes.
const maxKept = 1 << 20
