package blocking

import (
	"slices"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
)

// Polling reports whether a session of this worker waits for something other than keys.
func (b *Clients) Polling() bool { return len(b.polled) > 0 }

// Poll checks whether those sessions can continue. No shard is locked.
func (b *Clients) Poll() {
	for _, s := range slices.Clone(b.polled) {
		if !s.Blocked() {
			continue
		}
		switch w := s.Wait.(*wait); {
		case w.how.Done != nil:
			out := resp.Writer{Proto3: w.proto3}
			if w.how.Done(&out) {
				b.finish(w, result{reply: out.Buf, uncounted: true})
			}
		case w.how.Ready != nil && b.mayResume(w) && w.how.Ready():
			b.resume(w)
		}
	}
}

// resume runs the command of a wait that is ready, or has its request start again.
func (b *Clients) resume(w *wait) {
	if w.restarts() {
		b.restart(w)
		return
	}
	b.Turn.Tx.SetNow(b.Turn.Clock.Millis())
	withShards := b.ifWaiting
	if w.how.AllShards {
		withShards = b.ifWaitingWithAll
	}
	stall := withShards(w, func() {
		b.runAgain(w)
		b.Serve()
	})
	if stall.Exists() {
		b.Turn.Parking.PostAfter(stall, (*Clients).Poll)
	}
}

// ifWaitingWithAll is ifWaiting for a command that needs all shards. Others may run before it has them.
func (b *Clients) ifWaitingWithAll(w *wait, f func()) event.Event {
	if stall := b.Turn.LockAll(); stall.Exists() {
		return stall
	}
	defer b.Turn.Tx.Unlock()
	if !w.ended && b.mayResume(w) {
		f()
	}
	return event.Event{}
}

// mayResume leaves it to admission whether a read has to wait for the end of a pause.
func (b *Clients) mayResume(w *wait) bool {
	if b.State.Any(state.Busy | state.Exclusive | state.Stopping) {
		return false
	}
	return w.spec.Is(command.ReadOnly) || !b.State.Any(state.Paused|state.WritesHeld)
}

// Adopt takes over a session that comes from another worker. The caller holds all gates.
func (b *Clients) Adopt(s *session.Session, from *Clients) {
	if s.Wait != nil && slices.Contains(from.polled, s) {
		from.stopPolling(s)
		b.startPolling(s)
	}
}

// TakePolled takes over the polled sessions from another worker of the same loop.
func (b *Clients) TakePolled(from *Clients) {
	b.polled, from.polled = append(b.polled, from.polled...), nil
}

func (b *Clients) startPolling(s *session.Session) {
	b.polled = append(b.polled, s)
	b.Counts.Polled.Add(1)
	// The event may have happened since the handler looked, while no client was polled.
	s.Conn.Post((*Clients).Poll)
}

func (b *Clients) stopPolling(s *session.Session) {
	if i := slices.Index(b.polled, s); i >= 0 {
		b.polled = slices.Delete(b.polled, i, i+1)
		b.Counts.Polled.Add(-1)
	}
}
