package pipe

import (
	"context"
	"net"

	"sigrun/internal/quorum"
)

// OpenLink connects to the leader of another group with the same secret. That leader serves the link like a client
// that may do everything, so its replies wait for their commit. The link closes when that leader's tenure ends.
//
// It fails unless the member at the address serves, and the name of its group begins with group. ctx limits only the
// opening. The caller owns the result.
func (r *Router) OpenLink(ctx context.Context, to quorum.Addr, group string) (net.Conn, error) {
	leader, err := r.opts.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	p := &preamble{Group: group, Link: true, Local: leader.RemoteAddr().String()}
	if own, ok := leader.LocalAddr().(*net.TCPAddr); ok {
		p.Remote = own.AddrPort()
	}
	stop := context.AfterFunc(ctx, func() { closeSocket(leader) })
	err = p.exchange(leader)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		closeSocket(leader)
		return nil, err
	}
	setResetOnClose(leader, false)
	return link{leader}, nil
}

// link closes without the farewell of TLS, which could wait for a frozen peer.
type link struct{ net.Conn }

func (l link) Close() error {
	closeSocket(l.Conn)
	return nil
}
