package member

import (
	"context"
	"encoding/hex"
	"errors"
	"strings"
	"sync"
	"time"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/client"
	"sigrun/internal/net/netio"
	"sigrun/internal/quorum"
)

// A replica of a cluster accepts a few commands that only the leader of a group can run, such as CONFIG SET and
// PUBLISH. Cluster clients send these to any node, or to all. So a follower forwards them, over a pipe that the leader
// serves as the client's user. The leader refuses the pipe unless it has the same rules and passwords for that user,
// because a follower that lags may have accepted a revoked password.

const errNotForwarded = command.ReplyError("TRYAGAIN This follower cannot reach a leader that has the same rules " +
	"for this user. The command has not run")

// loginOf encodes a user's name and ACL rules for netio.Origin.Login, so that the leader can compare them with its own.
func loginOf(user *acl.User) string { return userKey(user.Name()) + " " + userKey(user.Describe()) }

// isForwarded reports whether a connection is a pipe for forwarded commands.
func isForwarded(c *netio.Conn) bool { return isPiped(c) && c.Socket().Origin().Login != "" }

// acceptLogin gives a pipe the user that a follower has authenticated, or closes the pipe. It runs on the loop of s.
func acceptLogin(users *acl.Users, s *session.Session) {
	login := s.Conn.Socket().Origin().Login
	key, _, _ := strings.Cut(login, " ")
	name, _ := hex.DecodeString(key) // bad hex makes the comparison below fail
	if user := users.Get(string(name)); user != nil && loginOf(user) == login {
		s.LogIn(user)
		return
	}
	s.Quit()
}

// OnLeader runs a command with a handler if this member serves, and otherwise forwards the command to the leader.
func (m *Member) OnLeader(c *command.Ctx, run command.Handler) error {
	d := m.governing()
	if d == nil || !d.clients.refusing || c.Nested() || exec.SessionOf(c).Conn == nil {
		return run(c)
	}
	return d.forwarder.forward(c, exchange)
}

// idlePipeTime is how long a pipe stays open for the next command of its client.
const idlePipeTime = 500 * time.Millisecond

// forwarder sends single commands to the leader. It is safe for concurrent use.
type forwarder struct {
	d    *driver
	idle sync.Map // maps pipeKey to *idlePipe
}

type pipeKey struct {
	session uint64
	login   string
}

// idlePipe is an unused connection to the leader. The goroutine that removes it from forwarder.idle owns it.
type idlePipe struct {
	conn *client.Conn
}

// sender sends one command to the leader and returns the reply. It is either exchange or a wrapper around it.
type sender func(leader *client.Conn, words []string) (client.Reply, error)

// exchange returns the leader's reply to a command. Its error is errNotForwarded, quorum.ErrUnknown, or a reply.
func exchange(leader *client.Conn, words []string) (client.Reply, error) {
	if leader.Send(words) != nil {
		return client.Reply{}, errNotForwarded
	}
	reply, err := leader.Receive()
	switch {
	case err != nil:
		return reply, quorum.ErrUnknown
	case reply.Err != nil:
		return reply, command.ReplyError(reply.Err.Error())
	}
	return reply, nil
}

// forward sends the command of c to the leader in the background, and returns a command.Wait that blocks the client
// until the reply arrives. If the outcome is unknown, the connection closes without a reply.
func (f *forwarder) forward(c *command.Ctx, send sender) error {
	s, words := exec.SessionOf(c), texts(c.Argv)
	isMessage := publishes(c.Spec)
	// A former leader forwards published messages that reach it late. Other commands are not forwarded twice, because
	// they concern the follower that first received them.
	if isForwarded(s.Conn) && !isMessage {
		return errNotForwarded
	}
	origin := netio.Origin{
		Remote: s.Conn.Socket().Remote(), Local: s.LocalAddr(), TLS: s.Conn.TLS() != nil, Login: loginOf(s.User()),
	}
	wait, done := command.WaitForTask()
	work := func() {
		reply, err := f.call(s.ID, origin, words, send)
		done(func(c *command.Ctx) error {
			switch {
			case errors.Is(err, quorum.ErrUnknown):
				s.Quit()
			case err == errNotForwarded && isMessage && f.d.router.Relays(): // the client may reach the leader itself
				return f.d.shards.Moved(s, hashslot.Slot([]byte(words[1])))
			case err != nil:
				return err
			default:
				gather.Write(c.W, reply)
			}
			return nil
		})
		s.Conn.Post(func() { quitIfDeleted(f.d.ACL, s) })
	}
	f.d.step(func(*quorum.Node) { f.d.tasks.running.Go(work) }) // no goroutine may start once the driver has closed
	return wait
}

// call sends a command over the client's idle pipe, or over a new one.
func (f *forwarder) call(id uint64, origin netio.Origin, words []string, send sender) (client.Reply, error) {
	key := pipeKey{id, origin.Login}
	use := func(conn *client.Conn) (client.Reply, error) {
		defer f.keep(key, conn)
		defer f.closeIfSilent(conn)()
		return send(conn, words)
	}
	if idle, ok := f.idle.LoadAndDelete(key); ok {
		if reply, err := use(idle.(*idlePipe).conn); err != errNotForwarded {
			return reply, err
		}
	}
	conn, err := f.open(origin)
	if err != nil {
		return client.Reply{}, err
	}
	return use(conn)
}

// open returns a pipe whose login the leader has accepted.
func (f *forwarder) open(origin netio.Origin) (*client.Conn, error) {
	socket, err := f.d.router.OpenFor(f.d.tasks.ctx, origin)
	if err != nil {
		return nil, errNotForwarded
	}
	conn := client.NewConn(socket)
	defer f.closeIfSilent(conn)()
	if _, err := conn.Do("HELLO"); err != nil { // every user may run HELLO
		conn.Close()
		return nil, errNotForwarded
	}
	return conn, nil
}

// forwardTimeouts is how long the leader may take to reply, in multiples of quorum-timeout. The leader may have to wait
// for the cluster's coordinator.
const forwardTimeouts = 40

// closeIfSilent closes conn after a timeout, unless stop is called first. This covers packet loss that causes no change
// of leader.
func (f *forwarder) closeIfSilent(conn *client.Conn) (stop func()) {
	return clock.AfterFunc(clock.Real, forwardTimeouts*f.d.tasks.timeout, conn.Close)
}

// keep leaves a pipe open for idlePipeTime.
func (f *forwarder) keep(key pipeKey, conn *client.Conn) {
	idle := &idlePipe{conn}
	if broken, ok := f.idle.Swap(key, idle); ok {
		broken.(*idlePipe).conn.Close()
	}
	clock.AfterFunc(clock.Real, idlePipeTime, func() {
		if f.idle.CompareAndDelete(key, idle) {
			conn.Close()
		}
	})
}

// forwardChange forwards a change of the shared settings or users to the leader. The reply waits until this member has
// applied the change too, so that closeSessions can recognize the requesting session and leave it open.
func (sh *sharing) forwardChange(c *command.Ctx, secrets []config.Pair) error {
	r := &request{exec.SessionOf(c), secrets}
	return sh.d.forwarder.forward(c, func(leader *client.Conn, words []string) (client.Reply, error) {
		sh.changeMu.Lock()
		defer sh.changeMu.Unlock()
		sh.request.Store(r)
		defer sh.request.Store(nil)
		reply, err := exchange(leader, words)
		if err == nil {
			sh.catchUp()
		}
		return reply, err
	})
}

// catchUp waits until the leader's settings and users are in effect on this member, for at most quorum-timeout.
func (sh *sharing) catchUp() {
	d := sh.d
	leader, err := d.links.Probe(d.tasks.ctx, d.conditions().Leader.Addr)
	if err != nil || leader.Shared == nil {
		return
	}
	ctx, cancel := context.WithTimeout(d.tasks.ctx, d.tasks.timeout)
	defer cancel()
	sh.changed.WaitFor(ctx, func() bool { return sh.current().Index >= leader.Shared.Index })
}
