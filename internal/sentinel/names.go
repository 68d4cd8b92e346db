package sentinel

import (
	"cmp"
	"maps"
	"strings"
	"time"

	"sigrun/internal/repl/wire"
)

const (
	// lookupWait is how long a dial waits for a lookup before it takes the last answer.
	lookupWait = 100 * time.Millisecond
	// unknownNameLife is how long a name without any answer is remembered after its last lookup.
	unknownNameLife = time.Minute
)

// lookup is what is known about a host name.
type lookup struct {
	ip        string // the last good answer
	answered  bool   // a lookup has ended, if only with a failure
	running   bool
	startedAt time.Duration
	waiting   []*Group // groups waiting to dial the host
}

// resolve starts a lookup of host, unless one is running or there is no need.
func (c *core) resolve(host string) {
	l := c.names[host]
	forbidden := l == nil && !c.settings.ResolveHostnames // names already in use are still resolved
	if wire.IsIP(host) || forbidden {
		return
	}
	if l == nil {
		l = &lookup{}
		c.names[host] = l
	}
	if !l.running {
		l.running = true
		l.startedAt = c.now
		c.do(Resolve{host})
	}
}

// resolveFor starts a lookup of host if needed, and wakes g when it finishes. g may be nil.
func (c *core) resolveFor(g *Group, host string) {
	c.resolve(host)
	if l := c.names[host]; l != nil {
		l.waiting = append(l.waiting, g)
	}
}

// awaitsLookup reports whether a dial should wait for the running lookup of host. The last known address may belong to
// another machine by now, but a slow name server must not hold up the dial for long.
func (c *core) awaitsLookup(host string) bool {
	l := c.names[host]
	if l == nil || !l.running {
		return false
	}
	return l.ip == "" || !c.reached(l.startedAt+lookupWait)
}

// lookedUp reports whether a can be compared with other addresses. If its host has no IP address yet, it starts a
// lookup, so that a later call succeeds. A name that does not resolve is compared as it is.
func (c *core) lookedUp(a wire.Addr) bool {
	l := c.names[a.Host]
	if l == nil || l.ip == "" {
		c.resolve(a.Host)
	}
	return wire.IsIP(a.Host) || l != nil && l.answered
}

// forgetUnknownNames bounds the memory for names, which anybody can put into a hello.
func (c *core) forgetUnknownNames() {
	maps.DeleteFunc(c.names, func(_ string, l *lookup) bool {
		return l.ip == "" && !l.running && c.since(l.startedAt) > unknownNameLife
	})
}

// numeric returns a with an IP address, if one is known.
func (c *core) numeric(a wire.Addr) wire.Addr {
	if l := c.names[a.Host]; l != nil {
		a.Host = cmp.Or(l.ip, a.Host)
	}
	return a
}

// same reports whether two addresses are equal, by their names or by their IP addresses.
func (c *core) same(a, b wire.Addr) bool {
	return a.Port == b.Port && (strings.EqualFold(a.Host, b.Host) || c.numeric(a) == c.numeric(b))
}

// shown returns a as clients, servers and peers get to see it.
func (c *core) shown(a wire.Addr) wire.Addr {
	if c.settings.AnnounceHostnames {
		return a
	}
	return c.numeric(a)
}
