package member

import (
	"errors"
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/quorum"
)

// The errors with which a group refuses commands.
const (
	ErrNoLeader  = command.ReplyError("CLUSTERDOWN The group has no leader")
	errDisksFull = command.ReplyError("MISCONF Errors writing to the group's log: too many members have no room " +
		"for it. See quorum_problem in INFO quorum on each member.")
)

var (
	errDeposed     = errors.New("the leader was deposed")
	errRelaySilent = errors.New("the member that relays the connection is silent")
)

// withoutLeader are the commands that a member answers on its public ports while the group has no leader.
var withoutLeader = map[string]bool{
	"auth": true, "hello": true, "info": true, "quit": true, "shutdown": true,
	"quorum|add": true, "quorum|help": true, "quorum|recover": true, "quorum|remove": true,
	"save": true, // the member's memory may have the last copy of the data
	// Client libraries send these when they connect, and some would report a failure in place of the real error.
	"client|setinfo": true, "client|setname": true,
}

// clients decides which connections may run commands.
//
// A public connection, which came to port or tls-port or through a pipe, runs commands only on the leader. A member
// that does not serve has such connections only after package pipe has given up waiting for a leader. The others,
// from the local port or the Unix socket, see a replica there.
type clients struct {
	d         *driver
	refusing  bool // the member does not serve; changes with all shards locked
	loaded    atomic.Bool
	disksFull atomic.Bool
	wasUp     atomic.Bool // it has been ready once
}

func isPublic(c *netio.Conn) bool {
	return c != nil && (isPiped(c) || c.Socket().Listener().Tag() == PublicTag)
}

// Public reports whether a session's connection always leads to the leader, and so closes when that changes.
func Public(s *session.Session) bool { return isPublic(s.Conn) }

func isPiped(c *netio.Conn) bool { return c != nil && c.Socket().Origin() != nil }

// setServing installs the admission check, or removes it. The caller has locked all shards.
func (cl *clients) setServing(serving bool) {
	var check admission.Check
	if !serving {
		check = cl.check
	}
	cl.refusing = !serving
	cl.d.Engine.Admission.Set(admission.Group, check)
}

func (cl *clients) check(r *admission.Request) error {
	s := r.Session
	switch {
	case !isPublic(s.Conn):
		return cl.checkLocal(r)
	case cl.stranded(s.Conn):
		s.Quit()
		return admission.ErrPostponed
	case withoutLeader[r.Spec.Name]:
		return nil
	}
	return ErrNoLeader
}

// checkLocal keeps subscribers away while the log is replayed. They would get its messages a second time.
func (cl *clients) checkLocal(r *admission.Request) error {
	if r.Spec.Is(command.PubSub) && !cl.loaded.Load() {
		return command.ErrLoading
	}
	return nil
}

// stranded reports whether a public connection of a member that does not serve should close, so that its client
// connects again and reaches the leader.
func (cl *clients) stranded(c *netio.Conn) bool { return isPiped(c) || !cl.d.router.GaveUp() }

// Opened closes a connection that was accepted just before the member stopped serving. It runs on the loop of s.
func (m *Member) Opened(s *session.Session) {
	d := m.governing()
	if d != nil && d.clients.refusing && isPublic(s.Conn) && d.clients.stranded(s.Conn) {
		s.Quit()
	}
}

// dismiss closes the public connections once their replies are sent. The caller has locked all shards.
func (cl *clients) dismiss() {
	cl.d.Engine.Sessions.Each(func(s *session.Session) {
		if isPublic(s.Conn) {
			s.Conn.Post(s.Quit) // after any reply that is on its way to that loop
		}
	})
}

// killAll ends all sessions. The caller has locked all shards.
func (cl *clients) killAll() {
	cl.d.Engine.Sessions.Each(func(s *session.Session) { s.Kill(errDeposed) })
}

// closeStranded closes the connections that came while there was no leader. It never blocks.
func (cl *clients) closeStranded() {
	cl.onEachConn(func(c *netio.Conn) {
		if cl.refusing && isPublic(c) {
			c.Post(session.Of(c).Quit)
		}
	})
}

// closePipes carries out quorum.ClosePipes. It never blocks.
func (cl *clients) closePipes(via quorum.ID) {
	cl.onEachConn(func(c *netio.Conn) {
		if isPiped(c) && c.Socket().Origin().Via == uint64(via) {
			c.Post(func() { session.Of(c).Abort(errRelaySilent) })
		}
	})
}

// onEachConn calls f for all connections, each on its loop and under that loop's gate.
func (cl *clients) onEachConn(f func(c *netio.Conn)) {
	for _, l := range cl.d.Net.Loops() {
		l.Post(func() {
			l.Conns(func(c *netio.Conn) bool {
				f(c)
				return true
			})
		})
	}
}

// DiskError returns the reply to a write while too many disks of the group are full, or else nil.
func (m *Member) DiskError() error {
	if d := m.governing(); d != nil && d.clients.disksFull.Load() {
		return errDisksFull
	}
	return nil
}
