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
// encodes its message and gives it to the worker's pubsub.publisher, which puts it
// into the box of every loop that has a receiver. That loop's mailbox delivers it
// between two replies.
//
// To add a kind of message, write a sender like monitorFeed, add it to messages, and call
// it where the event happens. Publisher.Publish reaches the subscribers of a channel.
// Publisher.Tell reaches one session, by its Listener.

// messages is the mailbox and the senders of one worker.
type messages struct {
	w         *worker
	publisher *pubsub.Publisher
	mailbox   mailbox
	events    keyspaceEvents
	monitor   monitorFeed
	tracker   invalidator
}

// init connects the parts to the output of their worker.
func (p *messages) init(w *worker) {
	t, out, all := &w.turn, &w.output, &w.engine.Sessions
	p.w = w
	p.publisher = all.Hub.NewPublisher(t.loopIndex)
	p.mailbox = mailbox{turn: t, out: out}
	if t.loopIndex != session.NoWorker {
		p.mailbox.box = all.Hub.Box(t.loopIndex)
	}
	p.events = keyspaceEvents{turn: t, hub: all.Hub, publisher: p.publisher, inGroup: all.Config.InGroup()}
	p.monitor = monitorFeed{hub: all.Hub, publisher: p.publisher, clock: t.clock}
	p.tracker = invalidator{turn: t, table: all.Tracking, config: all.Config, publisher: p.publisher,
		mailbox: &p.mailbox}
}

// beginTurn delivers what other loops have sent. Until endTurn, messages to the worker's
// own sessions do not wake its loop.
func (p *messages) beginTurn() {
	p.publisher.Own = true
	p.mailbox.deliver()
}

// locked is called when a command of s has locked its partitions. It delivers what others sent before
// they unlocked these partitions, so s never reads a change before its message.
func (p *messages) locked(s *session.Session) {
	if s.Push.Listener != nil {
		p.mailbox.deliver()
	}
}

// beforeEffects precedes a command, transaction or script, and keeps its messages until afterEffects. They then leave
// together. A command that starts without partitions sends each message at once, while it holds the partition in
// question.
//
// In a quorum group all messages are kept. Output waits for the feed as it is when a loop sends it, so a message must
// not reach another loop or partition before its command's effects are in the feed.
func (p *messages) beforeEffects() {
	if locks := &p.w.tx.Locks; locks.Held() || p.w.effects.inGroup() {
		p.publisher.Postpone(locks.All())
	}
}

// sendEarly sends the messages that the running transaction or script has caused so far, except in a quorum group.
func (p *messages) sendEarly() {
	if p.publisher.Postponed() > 0 && !p.w.effects.inGroup() {
		p.publisher.SendPostponed()
	}
}

// afterEffects follows the commit of a command, while its partitions are still locked. In a quorum group it drops the
// messages if there are changes which will never be in the feed.
func (p *messages) afterEffects() {
	if p.publisher.EndPostponing() {
		p.sendPostponed()
	}
}

func (p *messages) sendPostponed() {
	if p.w.effects.inGroup() && !p.w.effects.muted && p.w.engine.Local.Changed() {
		p.publisher.ForgetPostponed()
		return
	}
	p.w.tx.FlushJournal() // a receiver may search for what a message announces
	p.publisher.SendPostponed()
}

// afterRequest delivers the messages that follow the reply to a request. spec may be nil.
func (p *messages) afterRequest(s *session.Session, spec *command.Spec) {
	p.mailbox.catchUp(s)
	p.mailbox.deliver()
	if s.Push.Caching {
		endCaching(s, spec)
	}
}

// flush sends the turn's broadcast invalidations and delivers all that waits.
func (p *messages) flush() {
	p.tracker.broadcast()
	p.mailbox.deliver()
}

// flushForHandOver is flush in the middle of a slow command, for which the invalidations of earlier commands must not
// wait. Its own may leave too: a client that reads one of its keys again waits for the partition.
func (p *messages) flushForHandOver() { p.publisher.WithoutPostponing(p.flush) }

// endTurn ends what beginTurn began.
func (p *messages) endTurn() { p.publisher.Own = false }

// maxKeptMessage is the largest buffer that a sender keeps, in bytes.
const maxKeptMessage = 1 << 20
