package sentinel

import (
	"slices"
	"strings"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
)

const (
	// MaxPending is how many commands may be unanswered before a link gets no periodic ones.
	MaxPending = 100
	// quickRedial is the least time between two dials if the first one worked. Each change
	// of a role cuts all links to that server.
	quickRedial = 10 * time.Millisecond
)

// link is a connection that is opened again whenever it ends.
type link struct {
	c      *core
	group  *Group       // hears of all that happens; nil for a link to a peer
	policy *conf.Policy // renames commands; nil for a link to a peer

	id        LinkID // 0 while it is closed
	resolving bool   // it dials when a lookup has ended
	up        bool
	greeted   bool // the commands that open a connection have been sent
	proven    bool // the last connection has served its purpose
	localIP   string

	dialedAt, heardAt time.Duration
	pending           []func(Reply) // one for each unanswered command; nil ignores the reply
	message           func(Reply)   // gets what arrives unasked
}

// maintain dials if it is time to. It returns true once for each new connection.
func (l *link) maintain(to wire.Addr, pause time.Duration) (isNew bool) {
	c := l.c
	if l.proven {
		pause = quickRedial
	}
	if l.id == 0 && !l.resolving && c.reached(l.dialedAt+pause) {
		l.dialedAt, l.proven, l.resolving = c.now, false, true
		c.resolveFor(l.group, to.Host)
	}
	if l.resolving && !c.awaitsLookup(to.Host) {
		l.resolving = false
		l.dial(to)
	}
	isNew, l.greeted = l.up && !l.greeted, l.up
	return isNew
}

// dial does nothing if the host has no known address.
func (l *link) dial(to wire.Addr) {
	c := l.c
	if addr := c.numeric(to); wire.IsIP(addr.Host) {
		c.lastLink++
		l.id, c.links[c.lastLink] = c.lastLink, l
		c.do(Dial{l.id, addr, to.Host})
	}
}

func (l *link) greet(user, password, purpose string) {
	switch {
	case password != "" && user != "":
		l.send(nil, "AUTH", user, password)
	case password != "":
		l.send(nil, "AUTH", password)
	}
	l.send(nil, "CLIENT", "SETNAME", "sentinel-"+l.c.id[:8]+"-"+purpose)
}

// close forgets the unanswered commands.
func (l *link) close() {
	if l.id != 0 {
		l.c.do(Hangup{l.id})
		delete(l.c.links, l.id)
	}
	l.id, l.up, l.greeted, l.pending = 0, false, false, nil
}

func (l *link) ready() bool { return l.greeted && len(l.pending) < MaxPending }

func (l *link) working() bool { return l.greeted && l.proven }

// settled reports whether the connection is old enough to be replaced for its silence.
func (l *link) settled() bool { return l.c.since(l.dialedAt) > l.c.periods.MinLinkAge.Duration() }

// send drops the command unless the link is open. It keeps the slice.
func (l *link) send(answered func(Reply), command ...string) {
	if !l.greeted {
		return
	}
	if l.policy != nil {
		command[0] = l.policy.Command(command[0])
	}
	l.pending = append(l.pending, answered)
	l.c.do(Send{l.id, command})
}

// transact sends a transaction. answered gets the reply to EXEC, or the error that has
// aborted the transaction.
func (l *link) transact(answered func(Reply), commands ...[]string) {
	var cause Reply
	queued := func(r Reply) {
		if !cause.Failed {
			cause = r
		}
	}
	l.send(queued, "MULTI")
	for _, command := range commands {
		l.send(queued, slices.Clone(command)...)
	}
	l.send(func(r Reply) {
		switch {
		case !r.Failed || !cause.Failed:
			answered(r)
		case strings.HasPrefix(cause.Text, "OOM"): // Redis 7.0 runs these commands then, but queues none
			l.pipeline(answered, commands)
		default:
			answered(cause)
		}
	}, "EXEC")
}

// pipeline sends commands. answered gets the array of their replies.
func (l *link) pipeline(answered func(Reply), commands [][]string) {
	var all Reply
	collect := func(r Reply) {
		all.Elems = append(all.Elems, r)
		if len(all.Elems) == len(commands) {
			answered(all)
		}
	}
	for _, command := range commands {
		l.send(collect, command...)
	}
}

func (l *link) receive(r Reply) {
	l.heardAt = l.c.now
	handle := l.message
	if len(l.pending) > 0 {
		handle = l.pending[0]
		l.pending = append(l.pending[:0], l.pending[1:]...)
	}
	if handle != nil {
		handle(r)
	}
}

// probe is the link for commands to an instance, and the record of its PINGs. All groups that
// have the same peer share one.
type probe struct {
	link
	users int

	pingedAt, repliedAt, aliveAt time.Duration
	silentSince                  time.Duration // since when a valid reply is owed, or never
	pinging                      LinkID        // the connection with an unanswered PING
	status                       string        // the first word of the last reply
}

func newProbe(c *core) *probe {
	return &probe{link: link{c: c, dialedAt: never}, repliedAt: c.now, aliveAt: c.now, silentSince: c.now}
}

func (p *probe) release() {
	p.users--
	if p.users == 0 {
		p.close()
	}
}

// keepAlive connects and pings. It returns true once for each new connection.
func (p *probe) keepAlive(to wire.Addr, period, downAfter time.Duration, user, password string) (isNew bool) {
	if p.stuckFor(downAfter/2) && p.settled() {
		p.close()
	}
	isNew = p.maintain(to, min(period, downAfter/4))
	if isNew {
		p.greet(user, password, "cmd")
	}
	due := p.ready() && p.pinging != p.id && (isNew || p.c.since(p.pingedAt) >= period)
	if due {
		p.pingedAt, p.pinging = p.c.now, p.id
		p.send(p.onPong, "PING")
	}
	if (due || !p.up) && p.silentSince == never {
		p.silentSince = p.c.now
	}
	return isNew
}

func (p *probe) stuckFor(d time.Duration) bool {
	return p.up && p.pinging == p.id && p.c.since(p.pingedAt) > d
}

func (p *probe) onPong(r Reply) {
	p.pinging, p.repliedAt = 0, p.c.now
	p.status, _, _ = strings.Cut(r.Text, " ")
	switch p.status {
	case "PONG", "LOADING", "MASTERDOWN":
		p.aliveAt, p.silentSince, p.proven = p.c.now, never, true
	case "NOAUTH": // the password may work next time
		p.close()
	}
}

func (p *probe) silentFor(d time.Duration) bool {
	return p.silentSince != never && p.c.reached(p.silentSince+d)
}
