package pipe

import (
	"context"
	"net"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio"
	"sigrun/internal/quorum"
)

// OpenLink connects to the leader of another group with the same secret. The leader treats the link as a client with
// all permissions, so replies wait for their commit. The link closes when that leader steps down.
//
// It fails unless the member at the address serves, and the name of its group begins with group. ctx limits only the
// opening. The caller owns the result. Closing it discards the bytes that are still unsent. Otherwise the system would
// deliver them when a partition ends, perhaps after those of the next link.
func (r *Router) OpenLink(ctx context.Context, to quorum.Addr, group string) (net.Conn, error) {
	leader, err := r.opts.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	p := &preamble{Group: group, Link: true, Local: leader.RemoteAddr().String()}
	if own, ok := leader.LocalAddr().(*net.TCPAddr); ok {
		p.Remote = own.AddrPort()
	}
	if err := p.introduce(ctx, leader); err != nil {
		return nil, err
	}
	return &link{Conn: leader}, nil
}

// OpenFor opens a pipe to this group's leader for single commands of a client that this member has logged in. The
// caller owns the result, which closes with ctx. Once the leader has changed, writes fail, and reads wait for a timeout
// at most.
func (r *Router) OpenFor(ctx context.Context, client netio.Origin) (net.Conn, error) {
	v := r.view.Load()
	if !v.relays() {
		return nil, errNotServing
	}
	opening, cancel := context.WithTimeout(ctx, waitTimeouts*r.opts.Timeout)
	defer cancel()
	leader, err := r.opts.Dial(opening, v.Leader.Addr)
	if err != nil {
		return nil, err
	}
	p := &preamble{
		Group: v.Group, Via: v.Self, Leader: v.Leader.ID,
		Remote: client.Remote, Local: client.Local, TLS: client.TLS, Login: client.Login,
	}
	if err := p.introduce(opening, leader); err != nil {
		return nil, err
	}
	drain := func() {
		_ = leader.SetWriteDeadline(clock.Deadline(-time.Second)) // a closed connection needs no deadline
		_ = leader.SetReadDeadline(clock.Deadline(r.opts.Timeout))
	}
	return &link{Conn: leader, unbind: []func() bool{
		context.AfterFunc(v.leadership.ctx, drain), context.AfterFunc(ctx, func() { closeSocket(leader) }),
	}}, nil
}

// introduce sends p and waits until the leader accepts it or ctx ends. It closes the connection after an error.
func (p *preamble) introduce(ctx context.Context, leader net.Conn) error {
	stop := context.AfterFunc(ctx, func() { closeSocket(leader) })
	err := p.exchange(leader)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		closeSocket(leader)
	}
	return err
}

// link is a connection that closes without sending the TLS close_notify alert, which could block on a frozen peer.
type link struct {
	net.Conn
	unbind []func() bool // stop functions from context.AfterFunc
}

func (l *link) Close() error {
	for _, unbind := range l.unbind {
		unbind()
	}
	closeSocket(l.Conn)
	return nil
}
