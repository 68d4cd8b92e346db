package member

import (
	"errors"
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
)

// The errors with which a group refuses commands. ErrNoLeader answers only commands about the group itself.
const (
	ErrNoLeader  = command.ReplyError("CLUSTERDOWN The group has no leader")
	errDisksFull = command.ReplyError("MISCONF Errors writing to the group's log: too many members are out of disk " +
		"space. See quorum_problem in INFO quorum on each member.")
)

var (
	errDeposed     = errors.New("the leader was deposed")
	errRelaySilent = errors.New("the member that relays the connection is silent")
)

// withoutLeader are the commands that a member answers on its public ports while the group has no leader.
var withoutLeader = map[string]bool{
	"info": true, "quit": true, "shutdown": true,
	"quorum|add": true, "quorum|help": true, "quorum|recover": true, "quorum|remove": true,
	"save": true, // the member's memory may have the last copy of the data
	// These only set a connection up. Some libraries retry a refused connection and a command, but not a handshake.
	"auth": true, "hello": true, "select": true, "readonly": true, "client|capa": true, "client|no-evict": true,
	"client|no-touch": true, "client|setinfo": true, "client|setname": true,
}

// clients decides which connections may run commands.
//
// A connection is public if it arrived on port or tls-port, or was relayed by another member. It runs commands only on
// the leader. A non-leader has public connections only after package pipe has given up waiting for a leader, or because
// it keeps cluster clients connected. To clients of the local port or the Unix socket, a non-leader looks like a
// replica.
//
// A command that needs a leader and finds none closes its connection without a reply, as a server that is down would.
// Client libraries recover from that. They take an error reply as final, or ignore it and go on as if all were well.
// Cluster clients need other signals; see redirect.go.
type clients struct {
	d *driver
	// refusing is set while this member is not the serving leader. It changes with all partitions locked.
	refusing  bool
	loaded    atomic.Bool
	replaying atomic.Bool
	disksFull atomic.Bool
	wasUp     atomic.Bool // Member.Ready has succeeded at least once
}

func isPublic(c *netio.Conn) bool {
	return c != nil && (isPiped(c) || c.Socket().Listener().Tag() == PublicTag)
}

// Public reports whether s arrived on port or tls-port, or was relayed. Such a session sees only the leader's data.
func Public(s *session.Session) bool { return isPublic(s.Conn) }

func isPiped(c *netio.Conn) bool { return c != nil && c.Socket().Origin() != nil }

// setServing removes the admission check that refuses clients, or installs it if serving is false.
func (cl *clients) setServing(w *exec.World, serving bool) {
	var check admission.Check
	if !serving {
		check = cl.check
	}
	cl.refusing = !serving
	w.Admission().Set(admission.Group, check)
	cl.d.State.Changed()
}

func (cl *clients) check(r *admission.Request) error {
	saves := r.Spec.Name == "save" || r.Spec.Name == "bgsave"
	isKept := cl.keeps(r.Session)
	switch {
	case isKept && revealsData(r.Spec, r.Argv): // Redirect lets no such command run
	case !isKept && !cl.mayRun(r.Session, r.Spec):
		cl.turnAway(r.Session)
		return r.Pause() // only a pause rejects the command without a reply
	case saves && cl.replaying.Load(): // an operator would mistake the partial file for a full copy
		return command.ErrLoading
	case cl.d.sharing.withholds(r.Spec, r.Argv):
		return errUnconfirmed
	}
	return nil
}

// mayRun reports whether a member that does not serve runs a command for s.
func (cl *clients) mayRun(s *session.Session, spec *command.Spec) bool {
	if isPublic(s.Conn) {
		return withoutLeader[spec.Name] && !cl.stranded(s.Conn)
	}
	// While the log is replayed, subscribers would get its messages a second time.
	return !spec.Is(command.PubSub) || cl.loaded.Load()
}

// turnAway closes a connection after its earlier replies, and runs none of its further commands. It runs on the loop of
// s.
func (cl *clients) turnAway(s *session.Session) {
	if isPublic(s.Conn) && cl.d.router.GaveUp() { // otherwise the client is about to find the next leader
		const line = "Closing the connection of %s, because the group has no leader. See INFO quorum."
		cl.d.ClientLog.Logf(logs.Notice, line, s.Conn.Socket().RemoteAddr())
	}
	s.Quit()
}

// logIn wraps the handlers of AUTH and HELLO. A member that has not loaded the group's data may lack the group's users
// too, so it closes a public connection instead of replying that the password is wrong.
func (cl *clients) logIn(c *command.Ctx, plain command.Handler) error {
	s := exec.SessionOf(c)
	err := plain(c)
	mayLackUsers := cl.refusing && !cl.loaded.Load()
	if err != nil && mayLackUsers && isPublic(s.Conn) {
		cl.turnAway(s)
		return nil
	}
	return err
}

// stranded reports whether a public connection of a member that does not serve should close, so that its client
// connects again and reaches the leader.
func (cl *clients) stranded(c *netio.Conn) bool { return isPiped(c) || !cl.d.router.GaveUp() }

// TurnsAway reports whether the commands of s that need a leader would close its connection. The caller holds a worker
// lock.
func (m *Member) TurnsAway(s *session.Session) bool {
	d := m.governing()
	return d != nil && d.clients.refusing && isPublic(s.Conn) && !d.clients.keeps(s)
}

// Opened closes a connection that was accepted just before the member stopped serving, and logs in a pipe for
// forwarded commands. It runs on the loop of s.
func (m *Member) Opened(s *session.Session) {
	if isForwarded(s.Conn) {
		acceptLogin(m.options.ACL, s)
	}
	if m.TurnsAway(s) && m.governing().clients.stranded(s.Conn) {
		s.Quit()
	}
}

// dismiss closes the public connections that cannot be kept, once their replies are sent.
func (cl *clients) dismiss(w *exec.World) {
	w.EachSession(func(s *session.Session) {
		stays := cl.keeps(s) && !expectsOutput(s)
		if isPublic(s.Conn) && !stays {
			s.Conn.Post(s.Quit) // runs after any reply already posted to the session's loop
		}
	})
}

// killAll ends all sessions.
func (cl *clients) killAll(w *exec.World) {
	w.EachSession(func(s *session.Session) { s.Kill(errDeposed) })
}

// closeStranded closes the connections that came while there was no leader. It never blocks.
func (cl *clients) closeStranded() {
	cl.onEachConn(func(c *netio.Conn) {
		if cl.refusing && isPublic(c) && !cl.keeps(session.Of(c)) {
			c.Post(session.Of(c).Quit)
		}
	})
}

// closePipes closes the client connections that the member via relays to this one. It never blocks.
func (cl *clients) closePipes(via quorum.ID) {
	cl.onEachConn(func(c *netio.Conn) {
		if isPiped(c) && c.Socket().Origin().Via == uint64(via) {
			c.Post(func() { session.Of(c).Abort(errRelaySilent) })
		}
	})
}

// onEachConn calls f for all connections, each on its loop and under that loop's worker lock.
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
