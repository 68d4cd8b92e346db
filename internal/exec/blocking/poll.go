package blocking

import (
	"slices"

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
			b.Turn.Tx.SetNow(b.Turn.Clock.Millis())
			stall := b.ifWaiting(w, func() {
				b.runAgain(w)
				b.Serve()
			})
			if stall.Exists() {
				b.Turn.Parking.PostAfter(stall, (*Clients).Poll)
			}
			b.ServeRest()
		}
	}
}

// mayResume lets a read finish during a pause, since it was admitted.
func (b *Clients) mayResume(w *wait) bool {
	if b.State.Any(state.Busy | state.Exclusive | state.Stopping) {
		return false
	}
	return w.spec.Is(command.ReadOnly) || !b.State.Any(state.Paused|state.WritesHeld)
}

// Adopt takes over a session that comes from another worker. The caller holds all gates.
func (b *Clients) Adopt(s *session.Session, from *Clients) {
	if w, ok := s.Wait.(*wait); ok && w.isPolled() {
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
