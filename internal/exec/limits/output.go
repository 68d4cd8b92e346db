package limits

import (
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/sys/logs"
)

// unauthenticatedOutput is the hard output limit of a client that has not logged in,
// in bytes.
const unauthenticatedOutput = 64 << 10

// SmallReply is the size in bytes up to which replies need no CheckReply.
const SmallReply = 16 << 10

func (g *Guard) outputLimit(s *session.Session) config.OutputLimit {
	if s.Is(session.Replica) {
		return config.OutputLimit{} // its output waits in the feed, and replication limits that
	}
	limit := g.Config.OutputLimit(s.Class())
	if !s.LoggedIn() && (limit.Hard == 0 || limit.Hard > unauthenticatedOutput) {
		limit.Hard = unauthenticatedOutput
	}
	return limit
}

// CheckReply closes s if n bytes of replies reach its hard limit. The limit thus stops
// a client that asks for too much, however fast it reads.
func (g *Guard) CheckReply(s *session.Session, n int) {
	if g.ReachesLimit(s, n) {
		g.CloseForOutput(s)
	}
}

// ReachesLimit reports whether CheckReply would close s. A preemptible handler may call it.
func (g *Guard) ReachesLimit(s *session.Session, n int) bool {
	limit := g.outputLimit(s)
	return limit.Hard > 0 && uint64(n) >= limit.Hard
}

// Backlogged checks a session whose socket did not take all of its output.
func (g *Guard) Backlogged(s *session.Session) {
	s.Backlog.Present = true
	s.Measure()
	g.checkBacklog(s)
	g.EvictClients()
}

// Drained notes that all output of s is sent.
func (g *Guard) Drained(s *session.Session) {
	s.Backlog = session.Backlog{}
	s.Measure()
}

// checkBacklog closes s if it is over its hard limit, or over its soft limit for too long.
func (g *Guard) checkBacklog(s *session.Session) {
	if s.Is(session.Closing) {
		return
	}
	pending, limit, since := uint64(s.Conn.Pending()), g.outputLimit(s), &s.Backlog.OverSoftSince
	if limit.Soft == 0 || pending < limit.Soft {
		*since = 0
	} else if *since == 0 {
		*since = g.Turn.Now
	}
	tooMuch := limit.Hard > 0 && pending >= limit.Hard
	tooLong := *since != 0 && g.Turn.Now-*since > int64(limit.SoftSeconds)*1000
	if tooMuch || tooLong {
		g.CloseForOutput(s)
	}
}

// CloseForOutput closes s, which has reached its output limit, unless it is closing anyway.
func (g *Guard) CloseForOutput(s *session.Session) {
	if s.Is(session.Closing) {
		return
	}
	g.Sessions.Counts.OutLimit.Add(1)
	g.Logf(logs.Warning, "Client %s closed for overcoming of output buffer limits.", g.Turn.View().ForLog(s))
	s.Abort(errOutputLimit)
}
