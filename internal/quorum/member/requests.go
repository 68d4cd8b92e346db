package member

import (
	"context"
	"errors"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/quorum"
	"sigrun/internal/repl"
	"sigrun/internal/sys/logs"
)

// ErrNoGroup is the error of a request to a server without quorum-members.
var ErrNoGroup = errors.New("this server is not a member of a quorum group")

// Request calls one of the requests of quorum.Node for the client of c, who waits for the outcome. The reply is OK or
// an error. If the outcome is unknown, the connection closes without a reply.
func (m *Member) Request(c *command.Ctx, request func(n *quorum.Node, done func(error))) error {
	d := m.driver.Load()
	if d == nil {
		return command.ReplyError("ERR " + ErrNoGroup.Error())
	}
	wait, answer := awaitNode(exec.SessionOf(c))
	d.step(func(n *quorum.Node) { request(n, func(err error) { answer("+OK\r\n", err) }) })
	return wait
}

// Failover transfers leadership to the member whose port or local port matches to, or to the best candidate if to is
// nil. The client gets OK once the transfer has begun.
func (m *Member) Failover(c *command.Ctx, to *repl.Addr) error {
	if c.Nested() {
		return command.ReplyError("ERR A quorum group cannot hand over inside a transaction")
	}
	return m.Request(c, func(n *quorum.Node, done func(error)) { n.HandOver(memberAt(n, to), done, nil) })
}

// memberAt returns the address of the member that a client means, or the zero Addr for nil.
func memberAt(n *quorum.Node, at *repl.Addr) quorum.Addr {
	if at == nil {
		return quorum.Addr{}
	}
	named := repl.Addr{Host: strings.ToLower(at.Host), Port: at.Port}
	for _, member := range n.Status().Members {
		if ReplicaAddr(member) == named {
			return member.Addr
		}
	}
	return quorum.Addr{Host: named.Host, Port: named.Port, LinkPort: named.Port + quorum.LinkPortOffset}
}

// awaitNode returns a wait that blocks s during a request to the node, and the function that ends the wait. If answer
// is called with a nil error, the client gets reply, which is encoded in RESP.
func awaitNode(s *session.Session) (wait *command.Wait, answer func(reply string, err error)) {
	wait, done := command.WaitForTask()
	return wait, func(reply string, err error) {
		done(func(c *command.Ctx) error {
			var refusal command.ReplyError
			switch {
			case err == nil:
				c.W.Buf = append(c.W.Buf, reply...)
				return nil
			case errors.Is(err, quorum.ErrUnknown):
				s.Abort(err)
				return nil
			case errors.As(err, &refusal):
				return refusal
			case errors.Is(err, quorum.ErrNotLeader) && isPublic(s.Conn):
				s.Quit()
				return ErrNoLeader
			}
			return command.ReplyError("ERR " + err.Error())
		})
	}
}

// HandOver is called before a shutdown. A leader transfers leadership, and waits at most a few election timeouts for
// the transfer. From then on, the member avoids becoming the leader, accepts no new clients, and limits how long a save
// waits for a commit. The caller holds no worker lock.
func (m *Member) HandOver() {
	const timeouts = 3
	d := m.governing()
	if d == nil {
		return
	}
	d.Net.StopListeningOn(PublicTag) // libraries retry a refused connection more readily than one that closes at once
	d.router.StopRelaying()
	defer d.clients.closeKept()
	outcome := make(chan error, 2)
	ended := func(err error) { outcome <- err }
	refused := func(err error) {
		if err != nil {
			outcome <- err
		}
	}
	d.step(func(n *quorum.Node) {
		d.barrier.setStopping() // no earlier, or the node could hand over without telling us
		n.HandOver(quorum.Addr{}, refused, ended)
	})
	timer := clock.NewTimer(quorum.SuccessorWait + timeouts*d.tasks.timeout)
	defer timer.Stop()
	select {
	case err := <-outcome:
		d.handedOver(err)
	case <-timer.C:
	case <-d.tasks.halted:
	}
}

// handedOver handles the outcome of a leadership transfer. On success it waits up to quorum-timeout for the successor
// to serve, because the successor may need this member's vote and disk.
func (d *driver) handedOver(err error) {
	if errors.Is(err, quorum.ErrNoSuccessor) {
		d.Logf(logs.Warning, "The leader is stopping without a successor: %v.", err)
	}
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(d.tasks.ctx, d.tasks.timeout)
	defer cancel()
	d.changed.WaitFor(ctx, func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		return d.closed || d.seen.conditions.Leader.ID != 0
	})
}
