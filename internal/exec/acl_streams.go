package exec

import (
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
)

// Some commands start a stream that goes on without further requests, so admission never sees it again. This file
// checks those streams whenever a session's rights change.

// checkStreams closes s if it receives a stream that its user may not have, and narrows its broadcasts otherwise. The
// caller runs a command of s, or has locked all partitions.
func (c *aclChecker) checkStreams(s *session.Session) {
	switch {
	case s.Is(session.Restricted) && c.hasForbiddenStream(s):
		c.close(s)
	case getsBroadcasts(s):
		c.w.messages.tracker.followRights(s)
	}
}

func (c *aclChecker) close(s *session.Session) {
	if s == c.w.turn.session {
		s.Quit() // it still gets its reply
	} else {
		s.Kill(nil)
	}
}

func (c *aclChecker) hasForbiddenStream(s *session.Session) bool {
	lacks := func(command string) bool { return !c.w.engine.ACL.MayRun(s.User(), command) }
	return s.Is(session.Monitoring) && lacks("monitor") ||
		s.Is(session.Replica) && lacks("psync") && lacks("sync") ||
		getsBroadcasts(s) && lacks("client|tracking") ||
		hasForbiddenSubscription(s)
}

func getsBroadcasts(s *session.Session) bool {
	return s.Push.Tracker != nil && s.Push.Tracker.Is(tracking.Broadcast)
}

func hasForbiddenSubscription(s *session.Session) bool {
	l := s.Push.Listener
	if l == nil {
		return false
	}
	channel := func(name []byte) bool { return !s.User().PermitsChannel(name, false) }
	pattern := func(name []byte) bool { return !s.User().PermitsChannel(name, true) }
	return l.Any(pubsub.Channel, channel) || l.Any(pubsub.Shard, channel) || l.Any(pubsub.Pattern, pattern)
}
