package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
)

// This file sends push messages to clients: pub/sub messages, keyspace events, MONITOR lines and invalidations.
//
// Each kind of message has a sender in its own file: keyspaceEvents, monitorFeed and invalidator. PUBLISH needs none. A
// sender encodes its message and gives it to the worker's pubsub.Publisher, which puts it into the pubsub.Box of every
// loop that has a receiver. That loop's mailbox delivers it between two replies.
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

	// See messages_pins.go.
	pinning bool     // messages are postponed, and others may subscribe meanwhile
	pinned  []uint64 // the hashes of the channels that the worker has pinned
	keptOut uint64   // the stripes that it has locked
}

// init sets up the mailbox and the senders for worker w.
func (p *messages) init(w *worker) {
	t, out, all := &w.turn, &w.output, &w.engine.Sessions
	p.w = w
	p.publisher = all.Hub.NewPublisher(t.loopIndex)
	p.mailbox = mailbox{turn: t, out: out}
	if t.loopIndex != session.NoWorker {
		p.mailbox.box = all.Hub.Box(t.loopIndex)
	}
	p.events = keyspaceEvents{w: w, hub: all.Hub, inGroup: all.Config.InGroup()}
	p.monitor = monitorFeed{w: w, hub: all.Hub}
	p.tracker = invalidator{w: w, table: all.Tracking}
	w.tx.Track(&p.tracker)
}

// beginTurn delivers what other loops have sent. Until endTurn, messages to the worker's
// own sessions do not wake its loop.
func (p *messages) beginTurn() {
	p.publisher.Own = true
	p.mailbox.deliver()
}

// beforeEffects is called before a command, transaction or script. It buffers their messages until afterEffects sends
// them together. A command that starts with no partition locked instead sends each message immediately, while it holds
// the partition of the key concerned.
//
// In a quorum group, messages are always buffered. A loop's output waits only for what is in the feed when the loop
// sends it, so a message must not reach another loop or shard before its command's effects are in the feed.
func (p *messages) beforeEffects() {
	if locks := &p.w.tx.Locks; locks.Held() || p.w.effects.inGroup() {
		p.publisher.Postpone(true) // either the world is stopped, or each counted message pins its channel
		p.pinning = !locks.All()
	}
}

// sendEarly sends the messages that the running transaction or script has caused so far, except in a quorum group.
func (p *messages) sendEarly() {
	if p.postponedBytes() > 0 && !p.w.effects.inGroup() {
		p.publisher.SendPostponed()
		p.unpin()
	}
}

// postponedBytes returns about how much memory sendEarly would free.
func (p *messages) postponedBytes() int { return p.publisher.Postponed() + len(p.pinned)*pinBytes }

// afterEffects sends the messages buffered since beforeEffects. It is called after a command commits, with its
// partitions still locked. In a quorum group it drops the messages if there are changes that will never be in the feed.
func (p *messages) afterEffects() {
	if p.publisher.EndPostponing() {
		p.sendPostponed()
	}
	p.pinning = false
	if len(p.pinned) > 0 {
		p.unpin()
	}
}

func (p *messages) sendPostponed() {
	if p.w.effects.inGroup() && p.w.engine.Local.Changed() {
		p.publisher.ForgetPostponed()
		return
	}
	p.w.tx.FlushJournal() // update the indexes first: a receiver may search for the change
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

// flush sends the turn's broadcast invalidations and delivers all pending messages.
func (p *messages) flush() {
	p.tracker.broadcast()
	p.mailbox.deliver()
}

// flushForHandOver flushes in the middle of a slow command, so that the invalidations of earlier commands do not wait
// for it. Sending the slow command's own invalidations early is safe: a client that rereads one of the keys waits for
// its partition.
func (p *messages) flushForHandOver() { p.publisher.WithoutPostponing(p.flush) }

// endTurn is called at the end of a turn. From then on, messages to the worker's own sessions wake its loop again.
func (p *messages) endTurn() { p.publisher.Own = false }

// maxKeptMessage is the largest buffer that a sender keeps, in bytes.
const maxKeptMessage = 1 << 20
