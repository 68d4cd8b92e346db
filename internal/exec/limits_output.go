package exec

import (
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/logs"
)

// unauthenticatedOutput is the hard output limit of a client that has not logged in,
// in bytes.
const unauthenticatedOutput = 64 << 10

// smallReply is the size in bytes up to which replies are not checked against the output limit.
const smallReply = 16 << 10

func (cl *clientLimits) outputLimit(s *session.Session) config.OutputLimit {
	if s.Is(session.Replica) {
		return config.OutputLimit{} // a replica's output waits in the feed, which replication limits
	}
	limit := cl.w.engine.Config.OutputLimit(s.Class())
	if !s.LoggedIn() && (limit.Hard == 0 || limit.Hard > unauthenticatedOutput) {
		limit.Hard = unauthenticatedOutput
	}
	return limit
}

// checkReply closes s if n bytes of replies reach its hard limit. The limit thus stops
// a client that asks for too much, however fast it reads.
func (cl *clientLimits) checkReply(s *session.Session, n int) {
	if cl.reachesLimit(s, n) {
		cl.closeForOutput(s)
	}
}

// reachesLimit reports whether n bytes of replies reach the hard output limit of s. A preemptible handler may call it.
func (cl *clientLimits) reachesLimit(s *session.Session, n int) bool {
	limit := cl.outputLimit(s)
	return limit.Hard > 0 && uint64(n) >= limit.Hard
}

// backlogged checks a session whose socket did not take all of its output.
func (cl *clientLimits) backlogged(s *session.Session) {
	s.Backlog.Present = true
	s.Measure()
	s.OutputMoved()
	cl.checkBacklog(s)
	cl.evictClients()
	// One message can be copied for thousands of receivers within a turn, which is too fast for the governor.
	limiter := cl.w.engine.Limiter
	limiter.Poll()
	if limiter.Exhausted() && s.Push.Listener != nil && s.Conn.Stalled() && !s.Is(session.Closing) {
		cl.logShortage(s, "it does not read its messages")
		s.Abort(errEvicted)
		bigbuf.Purge() // the buffers of the receivers that were closed before s
	}
}

// checkBacklog closes s if it is over its hard limit, or over its soft limit for too long.
func (cl *clientLimits) checkBacklog(s *session.Session) {
	if s.Is(session.Closing) {
		return
	}
	pending, limit, since := uint64(s.Conn.Pending()), cl.outputLimit(s), &s.Backlog.OverSoftSince
	if limit.Soft == 0 || pending < limit.Soft {
		*since = 0
	} else if *since == 0 {
		*since = cl.w.turn.now
	}
	tooMuch := limit.Hard > 0 && pending >= limit.Hard
	tooLong := *since != 0 && cl.w.turn.now.MillisSince(*since) > int64(limit.SoftSeconds)*1000
	if tooMuch || tooLong {
		cl.closeForOutput(s)
	}
}

// closeForOutput closes s, which has reached its output limit, unless it is closing anyway.
func (cl *clientLimits) closeForOutput(s *session.Session) {
	if s.Is(session.Closing) {
		return
	}
	cl.w.engine.Sessions.Counts.OutLimit.Add(1)
	cl.w.engine.ClientLog.Logf(logs.Warning, "Client %s closed for overcoming of output buffer limits.",
		cl.w.turn.view().ForLog(s))
	s.Abort(errOutputLimit)
}
