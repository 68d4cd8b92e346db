package exec

import (
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
)

// Commands such as SUBSCRIBE, MONITOR and PSYNC start a stream of output that continues without further requests, and
// so without further admission checks. This file rechecks those streams whenever a session's permissions change.

// checkStreams closes s if its user is no longer allowed its subscriptions, MONITOR, replication or broadcast tracking.
// Otherwise it limits broadcast invalidations to the keys that the user may read. The caller runs a command of s, or
// has locked all partitions.
func (c *aclChecker) checkStreams(s *session.Session) {
	switch {
	case s.Is(session.Restricted) && c.hasForbiddenStream(s):
		c.close(s)
	case getsBroadcasts(s):
		c.w.messages.tracker.applyACL(s)
	}
}

func (c *aclChecker) close(s *session.Session) {
	if s == c.w.turn.session {
		s.Quit() // the running command still gets its reply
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
