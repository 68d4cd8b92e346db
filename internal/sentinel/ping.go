package sentinel

import (
	"strings"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
)

// commandLink is the link for commands to an instance, with the record of its PINGs. All groups that have the same
// peer share one, so that a hundred groups do not need a hundred connections.
type commandLink struct {
	link
	users int // number of instances sharing the link

	pingedAt    time.Duration
	pinging     LinkID        // the connection with an unanswered PING, or 0
	repliedAt   time.Duration // the last reply of any kind
	aliveAt     time.Duration // the last valid reply
	silentSince time.Duration // when we began waiting for a valid reply, or never
	status      string        // the first word of the last reply
}

func newCommandLink(c *core) *commandLink {
	return &commandLink{link: link{core: c, dialedAt: never}, repliedAt: c.now, aliveAt: c.now, silentSince: c.now}
}

// release closes the link once no instance uses it.
func (l *commandLink) release() {
	l.users--
	if l.users == 0 {
		l.close()
	}
}

// keepAlive connects, and sends a PING every period. It returns true once for each new connection.
func (l *commandLink) keepAlive(to wire.Addr, period, downAfter time.Duration, user, password string) (isNew bool) {
	// Only the connection may be broken. There is still time to try a new one before the instance counts as down.
	if l.pingUnansweredFor(downAfter/2) && l.oldEnoughToReplace() {
		l.close()
	}
	isNew = l.maintain(to, redialPause(period, downAfter))
	if isNew {
		l.logIn(user, password, "cmd")
	}

	due := isNew || l.core.since(l.pingedAt) >= period
	pings := due && l.ready() && l.pinging != l.id
	if pings {
		l.pingedAt = l.core.now
		l.pinging = l.id
		l.send(l.onPong, "PING")
	}

	owesReply := pings || !l.up
	if owesReply && l.silentSince == never {
		l.silentSince = l.core.now
	}
	return isNew
}

// redialPause leaves time for several dials before an instance counts as down.
func redialPause(pingPeriod, downAfter time.Duration) time.Duration {
	return min(pingPeriod, downAfter/4)
}

func (l *commandLink) pingUnansweredFor(d time.Duration) bool {
	return l.up && l.pinging == l.id && l.core.since(l.pingedAt) > d
}

// onPong records the reply to a PING. The protocol knows three valid replies. Any other counts as silence.
func (l *commandLink) onPong(r resp.Reply) {
	l.pinging = 0
	l.repliedAt = l.core.now
	l.status, _, _ = strings.Cut(replyText(r), " ")

	switch l.status {
	case "PONG", "LOADING", "MASTERDOWN":
		l.aliveAt = l.core.now
		l.silentSince = never
		l.worked = true
	case "NOAUTH": // the password may work next time
		l.close()
	}
}

// silentFor reports whether we have been waiting at least d for a valid reply to PING.
func (l *commandLink) silentFor(d time.Duration) bool {
	return l.silentSince != never && l.core.reached(l.silentSince+d)
}
