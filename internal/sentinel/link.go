package sentinel

import (
	"slices"
	"strings"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
)

const (
	// MaxPending is how many commands may be unanswered before a link gets no periodic ones.
	MaxPending = 100
	// quickRedial is the minimum time between dials if the previous connection worked. It is short because every role
	// change closes all links to that server.
	quickRedial = 10 * time.Millisecond
	// shortIDLength is how much of the Sentinel's ID appears in the names of its connections.
	shortIDLength = 8
)

// replyHandler gets the reply to a command. If the connection ends first, it is never called.
type replyHandler func(resp.Reply)

// link is a connection that is opened again whenever it ends. It goes through the states closed, resolving, dialing,
// up and logged in.
type link struct {
	core   *core
	group  *Group       // the group to wake on link events; nil for a peer link, which groups share
	policy *conf.Policy // supplies rename-command; nil for a link to a peer

	id        LinkID // the current connection, or 0
	resolving bool   // waiting for a DNS lookup before dialing
	up        bool
	loggedIn  bool // AUTH and CLIENT SETNAME have been sent, so other commands may follow
	worked    bool // the last connection got a valid reply to PING or SUBSCRIBE
	localIP   string

	dialedAt, heardAt time.Duration
	pending           []replyHandler // one for each unanswered command; nil ignores the reply
	onMessage         replyHandler   // gets the messages of a subscription
}

// maintain dials if the link is closed and the pause since the last dial is over. It returns true once for each new
// connection, and the caller then has to call logIn.
func (l *link) maintain(to wire.Addr, pause time.Duration) (isNew bool) {
	c := l.core
	if l.worked {
		pause = quickRedial
	}
	closed := l.id == 0 && !l.resolving
	if closed && c.reached(l.dialedAt+pause) {
		l.dialedAt = c.now
		l.worked = false
		l.resolving = true
		c.resolveFor(l.group, to.Host)
	}
	if l.resolving && !c.awaitsLookup(to.Host) {
		l.resolving = false
		l.dial(to)
	}
	return l.up && !l.loggedIn
}

// dial starts a new connection. It does nothing if the host has no known IP address.
func (l *link) dial(to wire.Addr) {
	c := l.core
	addr := c.numeric(to)
	if !wire.IsIP(addr.Host) {
		return
	}
	c.lastLink++
	l.id = c.lastLink
	c.links[l.id] = l
	c.do(Dial{Link: l.id, Addr: addr, Name: to.Host})
}

// logIn sends AUTH and CLIENT SETNAME. purpose is the suffix of the connection's name.
func (l *link) logIn(user, password, purpose string) {
	l.loggedIn = true
	switch {
	case password != "" && user != "":
		l.send(nil, "AUTH", user, password)
	case password != "":
		l.send(nil, "AUTH", password)
	}
	l.send(nil, "CLIENT", "SETNAME", "sentinel-"+l.core.id[:shortIDLength]+"-"+purpose)
}

// close ends the present connection, if there is one, and forgets its unanswered commands.
func (l *link) close() {
	if l.id != 0 {
		l.core.do(Hangup{l.id})
		delete(l.core.links, l.id)
	}
	l.id = 0
	l.up, l.loggedIn = false, false
	l.pending = nil
}

// ready reports whether the link takes periodic commands.
func (l *link) ready() bool { return l.loggedIn && len(l.pending) < MaxPending }

// oldEnoughToReplace reports whether the last dial was more than MinLinkAge ago. Waiting that long avoids redialing a
// slow instance over and over.
func (l *link) oldEnoughToReplace() bool {
	return l.core.since(l.dialedAt) > l.core.periods.MinLinkAge.Duration()
}

// send drops the command unless the link is logged in. It takes ownership of the slice.
func (l *link) send(onReply replyHandler, command ...string) {
	if !l.loggedIn {
		return
	}
	if l.policy != nil {
		command[0] = l.policy.Command(command[0])
	}
	l.pending = append(l.pending, onReply)
	l.core.do(Send{l.id, command})
}

// transact sends commands between MULTI and EXEC. onReply gets the reply to EXEC, or the error that has aborted the
// transaction.
func (l *link) transact(onReply replyHandler, commands ...[]string) {
	var refusal resp.Reply // the first error before EXEC
	onQueued := func(r resp.Reply) {
		if refusal.Err == nil {
			refusal = r
		}
	}
	onExec := func(r resp.Reply) {
		switch {
		case r.Err == nil || refusal.Err == nil:
			onReply(r)
		case strings.HasPrefix(refusal.Err.Error(), "OOM"):
			// Above maxmemory, Redis 7.0 queues no command at all. It still runs these ones outside a transaction.
			l.pipeline(onReply, commands)
		default:
			onReply(refusal)
		}
	}

	l.send(onQueued, "MULTI")
	for _, command := range commands {
		l.send(onQueued, slices.Clone(command)...)
	}
	l.send(onExec, "EXEC")
}

// pipeline sends commands without a transaction. onReply gets the array of their replies, as from EXEC.
func (l *link) pipeline(onReply replyHandler, commands [][]string) {
	all := resp.Reply{Kind: resp.Array}
	collect := func(r resp.Reply) {
		all.Elems = append(all.Elems, r)
		if len(all.Elems) == len(commands) {
			onReply(all)
		}
	}
	for _, command := range commands {
		l.send(collect, command...)
	}
}

// receive passes r to the handler of the oldest unanswered command. If there is no such command, r is a message.
func (l *link) receive(r resp.Reply) {
	l.heardAt = l.core.now
	if len(l.pending) == 0 {
		if l.onMessage != nil {
			l.onMessage(r)
		}
		return
	}

	onReply := l.pending[0]
	l.pending = slices.Delete(l.pending, 0, 1)
	if onReply != nil {
		l.group.wake()
		onReply(r)
	}
}

// replyText returns the text of a string or of an error.
func replyText(r resp.Reply) string {
	if r.Err != nil {
		return r.Err.Error()
	}
	return r.Text
}
