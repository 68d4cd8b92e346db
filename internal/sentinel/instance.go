package sentinel

import (
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// instance is what servers and peers have in common.
type instance struct {
	core  *core
	group *Group
	addr  wire.Addr
	cmd   *commandLink
	kind  wire.Role // the role that this Sentinel expects the instance to have
	runID string    // "" until a server's first INFO

	downSince time.Duration // the start of SDOWN, or never
	helloAt   time.Duration // when we last sent the instance a hello; set to never to send the next at once
}

func newInstance(g *Group, kind wire.Role, addr wire.Addr, cmd *commandLink) instance {
	cmd.users++
	return instance{core: g.core, group: g, addr: addr, cmd: cmd, kind: kind, downSince: never, helloAt: never}
}

// down reports whether the instance is subjectively down.
func (i *instance) down() bool { return i.downSince != never }

// reachable reports whether commands can be sent to the instance, and are likely to be answered.
func (i *instance) reachable() bool { return i.cmd.loggedIn && !i.down() }

func (i *instance) name() string {
	switch i.kind {
	case wire.Primary:
		return i.group.name
	case wire.Sentinel:
		return i.runID
	}
	return i.core.shown(i.addr).String()
}

// describe returns the instance as events name it: "kind name host port". For any but the primary,
// "@ name host port" of the primary follows.
func (i *instance) describe() string {
	text := string(i.kind) + " " + i.name() + " " + i.core.shown(i.addr).Words()
	if i.kind != wire.Primary {
		text += " @ " + i.group.name + " " + i.core.shown(i.group.primary.addr).Words()
	}
	return text
}

// warn and notice publish an event about the instance.
func (i *instance) warn(event string)   { i.group.emit(logs.Warning, event, i.describe()) }
func (i *instance) notice(event string) { i.group.emit(logs.Notice, event, i.describe()) }
