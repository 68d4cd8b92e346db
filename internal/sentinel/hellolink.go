package sentinel

import (
	"strings"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
)

// maxMissedHellos is how many hello periods a helloLink may stay silent.
const maxMissedHellos = 3

// helloLink is one of the two links to a server that carry hellos: one publishes, and the other subscribes.
type helloLink struct {
	link
	server *server
}

// keepOpen connects and logs in as needed, and reports whether the connection is new. It also replaces a connection
// that has long been silent, since our own hellos should cause traffic on it.
func (l *helloLink) keepOpen(purpose string, redialPause time.Duration) (isNew bool) {
	silent := l.core.since(l.heardAt) > maxMissedHellos*l.core.periods.Hello.Duration()
	if l.up && silent && l.oldEnoughToReplace() {
		l.close()
	}
	isNew = l.maintain(l.server.addr, redialPause)
	if isNew {
		l.logIn(l.policy.User, l.policy.Password, purpose)
	}
	return isNew
}

// keepPublishing sends this Sentinel's hellos, on a connection of their own. A server whose writes are paused holds
// PUBLISH back, and all later commands on that connection. If PING were among them, a healthy primary would count as
// down in the middle of a handover, and be replaced by the very replica that it is waiting for.
func (l *helloLink) keepPublishing(redialPause time.Duration) {
	isNew := l.keepOpen("hello", redialPause)
	if isNew {
		l.server.helloAt = never
	}
	l.server.sendHello(&l.link, func(r resp.Reply) {
		l.worked = r.Err == nil
		if strings.HasPrefix(replyText(r), "NOAUTH") { // the password may work next time
			l.close()
		}
	})
}

// keepSubscribed keeps up the subscription to the server's hello channel.
func (l *helloLink) keepSubscribed(redialPause time.Duration) {
	isNew := l.keepOpen("pubsub", redialPause)
	if !isNew {
		return
	}

	onSubscribed := func(r resp.Reply) {
		l.worked = r.Err == nil
		if !l.worked {
			l.close()
		}
	}
	l.send(onSubscribed, "SUBSCRIBE", wire.HelloChannel)
	l.onMessage = func(r resp.Reply) {
		if len(r.Elems) == 3 && r.Elems[0].Text == "message" { // ["message", channel, text]
			l.core.onChannelHello(r.Elems[2].Text)
		}
	}
}
