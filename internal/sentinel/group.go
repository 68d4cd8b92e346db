package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
)

// Group is one monitored primary with its replicas and peers. A driver may use it only during
// the step in which it got it.
type Group struct {
	c           *core
	name        string
	policy      conf.Policy
	configEpoch int64

	primary  *server
	replicas []*server
	peers    []*peer

	odownSince time.Duration // or never
	ballot     ballot
	failover   *failover // the one that this Sentinel leads or wants to, or nil
	touched    bool
}

// instance is what servers and peers have in common.
type instance struct {
	c         *core
	g         *Group
	addr      wire.Addr
	cmd       *probe
	kind      wire.Role // what the group takes it for
	runID     string    // "" until a server has told it
	downSince time.Duration
	helloAt   time.Duration // when it was last sent a hello
}

func newInstance(g *Group, kind wire.Role, addr wire.Addr, p *probe) instance {
	p.users++
	return instance{c: g.c, g: g, addr: addr, cmd: p, kind: kind, downSince: never, helloAt: never}
}

func (i *instance) down() bool { return i.downSince != never }

func (i *instance) name() string {
	switch i.kind {
	case wire.Primary:
		return i.g.name
	case wire.Sentinel:
		return i.runID
	}
	return i.c.shown(i.addr).String()
}

// describe returns the instance as events name it.
func (i *instance) describe() string {
	text := string(i.kind) + " " + i.name() + " " + i.c.shown(i.addr).Words()
	if i.kind != wire.Primary {
		text += " @ " + i.g.name + " " + i.c.shown(i.g.primary.addr).Words()
	}
	return text
}

func (i *instance) warn(event string)   { i.g.emit(logs.Warning, event, i.describe()) }
func (i *instance) notice(event string) { i.g.emit(logs.Notice, event, i.describe()) }

// setDown reports whether that is a change.
func (i *instance) setDown(down bool) bool {
	switch {
	case down == i.down():
		return false
	case down:
		i.downSince = i.c.now
		i.warn("+sdown")
		if i.cmd.repliedAt > i.cmd.aliveAt {
			i.c.logf(logs.Warning, "%s counts as down because it answers PING with the error %.40q.", i.addr, i.cmd.status)
		}
	default:
		i.downSince = never
		i.warn("-sdown")
	}
	return true
}

func (g *Group) emit(level logs.Level, event, text string) {
	g.c.do(Event{level, event, text})
	if script := g.policy.NotificationScript; script != "" && level == logs.Warning {
		g.c.do(Run{[]string{script, event, text}})
	}
}

// reconfigureClients runs the client-reconfig-script. part is "leader" or "observer".
func (g *Group) reconfigureClients(part string, from, to wire.Addr) {
	if script := g.policy.ReconfigScript; script != "" {
		from, to = g.c.shown(from), g.c.shown(to)
		g.c.do(Run{[]string{script, g.name, part, "start", from.Host, itoa(from.Port), to.Host, itoa(to.Port)}})
	}
}

// touch has the group advance at the end of the step. A nil group ignores it.
func (g *Group) touch() {
	if g != nil && !g.touched {
		g.touched = true
		g.c.touched = append(g.c.touched, g)
	}
}

// changed is touch for a change that belongs in the file.
func (g *Group) changed() {
	g.c.store.dirty = true
	g.touch()
}

func (g *Group) adoptEpoch(epoch int64) {
	if epoch > g.c.epoch {
		g.c.epoch = epoch
		g.changed()
		g.emit(logs.Warning, "+new-epoch", itoa(epoch))
	}
}

// servers returns a new slice of the replicas and, last, the primary.
func (g *Group) servers() []*server { return append(slices.Clip(g.replicas), g.primary) }

// serving returns the server that clients should write to. While the leader of a failover
// reconfigures the replicas, that is not yet g.primary.
func (g *Group) serving() *server {
	if f := g.failover; f != nil && f.stage == reconfiguring {
		return f.chosen
	}
	return g.primary
}

// Name returns the name under which the primary is monitored.
func (g *Group) Name() string { return g.name }

// Primary returns where clients should write, and the config epoch of that choice.
func (g *Group) Primary() (addr wire.Addr, epoch int64) {
	return g.c.shown(g.serving().addr), g.configEpoch
}

// stage is how far a failover has come.
type stage uint8

const (
	electing stage = iota
	selecting
	promoting
	awaitingPromotion
	reconfiguring
)

var stageNames = [...]string{"wait_start", "select_slave", "send_slaveof_noone", "wait_promotion", "reconf_slaves"}
