package exec

import (
	"cmp"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory"
	"sigrun/internal/sys/logs"
)

// This file is what memory.Governor needs to know about clients, and does to them, while memory is short.

// MeasureClients has the loops measure their sessions, whose buffers can grow without a command. It waits for the
// loops that are not held up. The caller holds no lock.
func (e *Engine) MeasureClients() {
	measured, asked := make(chan struct{}, len(e.loops)), 0
	measure := func(w *worker) {
		for _, s := range w.loopSessions().All {
			if w.turn.owns(s) {
				s.Measure()
			}
		}
		measured <- struct{}{}
	}
	for _, l := range e.loops {
		if l.net.Load() != nil {
			l.post(measure)
			asked++
		}
	}
	patience := clock.NewTimer(memory.GracePeriod / 10)
	defer patience.Stop()
	for range asked {
		select {
		case <-measured:
		case <-patience.C:
			return
		}
	}
}

// ClientBuffers returns the bytes that clients held beyond what an idle connection needs, when they were last measured.
func (in Inspection) ClientBuffers() (bytes int64) {
	for _, s := range in.closable() {
		bytes += int64(s.Usage.Buffers)
	}
	return bytes
}

// closable returns the sessions whose end would free their buffers, including those that have sent QUIT. A running
// command keeps them anyway, and its client would only lose the reply.
func (in Inspection) closable() []*session.Session {
	return slices.DeleteFunc(in.worker.engine.Sessions.Snapshot(), func(s *session.Session) bool {
		return s.Is(session.Detached)
	})
}

// stuckWeight is how many times the buffers of a stuck or unauthenticated client count when a client has to be closed.
// Those of the others may go away by themselves, as when a client sends a whole pipeline before it reads.
const stuckWeight = 10

// closingPriority also gives that weight to the output that a client leaves in its socket. Sockets fill too fast for
// anybody to count as stuck, and input that waits for the server must not pay for them.
func closingPriority(s *session.Session) int {
	size := s.Usage.Buffers + stuckWeight*s.Usage.Untaken
	if s.Usage.Stuck || !s.LoggedIn() {
		return stuckWeight * size
	}
	return size
}

// CloseLargestClients closes the clients with the largest buffers, until those add up to the given bytes. Unless
// memory is exhausted, it stops at a client that is not stuck: a large reply is freed only when all of it has been
// read, and smaller clients must not be closed in its place. It also stops once the remaining buffers are negligible.
//
// CLIENT NO-EVICT protects nobody here, because the alternative is that the server is killed.
func (in Inspection) CloseLargestClients(bytes int64) {
	all, limiter := in.closable(), in.worker.engine.Limiter
	exhausted, remaining := limiter.Exhausted(), in.ClientBuffers()
	slices.SortFunc(all, func(a, b *session.Session) int { return cmp.Compare(closingPriority(b), closingPriority(a)) })
	for _, s := range all {
		mayFinish := !s.Usage.Stuck && !exhausted
		if bytes <= 0 || !limiter.Matters(remaining) || mayFinish {
			return
		}
		bytes -= int64(s.Usage.Buffers)
		remaining -= int64(s.Usage.Buffers)
		in.worker.limits.logShortage(s, "its buffers are the largest")
		s.Kill(errEvicted)
	}
}

// CloseReaders closes the clients whose unsent replies may keep a large string pinned for long.
func (in Inspection) CloseReaders() {
	for _, s := range in.closable() {
		shared := int64(s.Usage.Shared())
		if (shared > 0 && s.Usage.Stuck || in.worker.engine.Limiter.Matters(shared)) && !s.Is(session.Replica) {
			in.worker.limits.logShortage(s, "it is slow to read a string that has to change")
			s.Kill(errEvicted)
		}
	}
}

// FlushTracking empties the table of CLIENT TRACKING, and tells the tracking clients to empty their caches.
func (in Inspection) FlushTracking() {
	e := in.worker.engine
	e.ClientLog.Logf(logs.Warning, "Memory is short. Invalidating all %d tracked keys.", e.Sessions.Tracking.Keys())
	in.worker.messages.tracker.Flushed(in.Tx)
}

// logShortage counts and logs that s is about to be closed because memory is short.
func (cl *clientLimits) logShortage(s *session.Session, why string) {
	e := cl.w.engine
	e.Host.Cycle.EvictedClients.Add(1)
	e.Logf(logs.Warning, "Memory is short. Closing a client because %s: %s", why, cl.w.turn.view().ForLog(s))
}
