package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
)

// This file sends clients what they did not just ask for.
//
// Each kind of message has a sender in its own file: Events for keyspace events,
// Monitor for MONITOR, invalidator for invalidations. PUBLISH needs none. A sender
// encodes its message and gives it to the worker's pubsub.Publisher, which puts it
// into the box of every loop that has a receiver. That loop's mailbox delivers it
// between two replies.
//
// To add a kind of message, write a sender like monitorFeed, add it to messages, and call
// it where the event happens. Publisher.Publish reaches the subscribers of a channel.
// Publisher.Tell reaches one session, by its Listener.

// messages is the mailbox and the senders of one worker.
type messages struct {
	w         *Worker
	Publisher *pubsub.Publisher
	Mailbox   mailbox
	Events    keyspaceEvents
	Monitor   monitorFeed
	Tracker   invalidator
}

// Init connects the parts to the output of their worker.
func (p *messages) Init(w *Worker) {
	t, out, all := &w.Turn, &w.output, &w.engine.Sessions
	p.w = w
	p.Publisher = all.Hub.NewPublisher(t.LoopIndex)
	p.Mailbox = mailbox{turn: t, out: out}
	if t.LoopIndex != session.NoWorker {
		p.Mailbox.box = all.Hub.Box(t.LoopIndex)
	}
	p.Events = keyspaceEvents{turn: t, hub: all.Hub, publisher: p.Publisher, inGroup: all.Config.InGroup()}
	p.Monitor = monitorFeed{hub: all.Hub, publisher: p.Publisher, clock: t.Clock}
	p.Tracker = invalidator{turn: t, table: all.Tracking, config: all.Config, publisher: p.Publisher,
		mailbox: &p.Mailbox}
}

// BeginTurn delivers what other loops have sent. Until EndTurn, messages to the worker's
// own sessions do not wake its loop.
func (p *messages) BeginTurn() {
	p.Publisher.Own = true
	p.Mailbox.Deliver()
}

// Locked is called when a command of s has locked its partitions. It delivers what others sent before
// they unlocked these partitions, so s never reads a change before its message.
func (p *messages) Locked(s *session.Session) {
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
func (p *messages) BeforeEffects() {
	if locks := &p.w.Tx.Locks; locks.Held() || p.w.effects.InGroup() {
		p.Publisher.Postpone(locks.All())
	}
}

// SendEarly sends the messages that the running transaction or script has caused so far, except in a quorum group.
func (p *messages) SendEarly() {
	if p.Publisher.Postponed() > 0 && !p.w.effects.InGroup() {
		p.Publisher.SendPostponed()
	}
}

// AfterEffects follows the commit of a command, while its partitions are still locked. In a quorum group it drops the
// messages if there are changes which will never be in the feed.
func (p *messages) AfterEffects() {
	if p.Publisher.EndPostponing() {
		p.sendPostponed()
	}
}

func (p *messages) sendPostponed() {
	if p.w.effects.InGroup() && !p.w.effects.Muted && p.w.engine.Local.Changed() {
		p.Publisher.ForgetPostponed()
		return
	}
	p.w.Tx.FlushJournal() // a receiver may search for what a message announces
	p.Publisher.SendPostponed()
}

// AfterRequest delivers the messages that follow the reply to a request. spec may be nil.
func (p *messages) AfterRequest(s *session.Session, spec *command.Spec) {
	p.Mailbox.CatchUp(s)
	p.Mailbox.Deliver()
	if s.Push.Caching {
		endCaching(s, spec)
	}
}

// Flush sends the turn's broadcast invalidations and delivers all that waits.
func (p *messages) Flush() {
	p.Tracker.Broadcast()
	p.Mailbox.Deliver()
}

// FlushForHandOver is Flush in the middle of a slow command, for which the invalidations of earlier commands must not
// wait. Its own may leave too: a client that reads one of its keys again waits for the partition.
func (p *messages) FlushForHandOver() { p.Publisher.WithoutPostponing(p.Flush) }

// EndTurn ends what BeginTurn began.
func (p *messages) EndTurn() { p.Publisher.Own = false }

// maxKeptMessage is the largest buffer that a sender keeps, in bytes.
const maxKeptMessage = 1 << 20
