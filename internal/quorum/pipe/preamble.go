package pipe

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
)

const (
	// maxPreamble is the maximum size of a preamble, in bytes. It fits the largest certificate that package tls
	// accepts.
	maxPreamble = 512 << 10
	// goAhead is the byte with which the leader accepts a preamble. To refuse, the leader closes the connection.
	goAhead = '+'
	// goAheadAsUser replaces goAhead for a preamble with a Login.
	goAheadAsUser = 'U'
)

var (
	errNotServing = errors.New("that member does not serve")
	errMisrouted  = errors.New("the pipe is meant for another group or identity")
)

// preamble introduces a client to the leader. It is sent as JSON, after its size as four bytes in big-endian order.
type preamble struct {
	Group       string
	Via, Leader quorum.ID
	Remote      netip.AddrPort
	Local       string
	TLS         bool   `json:",omitempty"`
	Certificate []byte `json:",omitempty"` // in DER, and only if it was verified
	Login       string `json:",omitempty"` // the user that the follower has authenticated; see OpenFor
	// Link marks a connection from another group instead of a client; see OpenLink. Group is then only a prefix of the
	// name.
	Link bool `json:",omitempty"`
	// Resets says that the follower resets the connection once it has read to the end; see netio.Origin.Resets.
	Resets bool `json:",omitempty"`
}

// isFor reports whether the pipe is meant for this member, which route.Group and route.Self identify.
func (p *preamble) isFor(route Route) bool {
	if p.Link {
		return strings.HasPrefix(route.Group, p.Group)
	}
	return route.Group == p.Group && route.Self == p.Leader
}

func newPreamble(route Route, client net.Conn) *preamble {
	p := &preamble{
		Group: route.Group, Via: route.Self, Leader: route.Leader.ID, Local: client.LocalAddr().String(), Resets: true,
	}
	if remote, ok := client.RemoteAddr().(*net.TCPAddr); ok {
		p.Remote = netip.AddrPortFrom(remote.AddrPort().Addr().Unmap(), remote.AddrPort().Port())
	}
	if secure, ok := client.(*tls.Conn); ok {
		p.TLS = true
		if chains := secure.ConnectionState().VerifiedChains; len(chains) > 0 {
			p.Certificate = chains[0][0].Raw
		}
	}
	return p
}

// acceptance returns the answer with which a leader accepts p.
func (p *preamble) acceptance() byte {
	if p.Login != "" {
		return goAheadAsUser
	}
	return goAhead
}

// exchange sends p, and waits until the leader accepts it.
func (p *preamble) exchange(leader io.ReadWriter) error {
	body, err := json.Marshal(p)
	if err != nil {
		return err
	}
	header := binary.BigEndian.AppendUint32(nil, uint32(len(body)))
	if _, err := leader.Write(append(header, body...)); err != nil {
		return err
	}
	var answer [1]byte
	_, err = io.ReadFull(leader, answer[:])
	if err == io.EOF || err == nil && answer[0] != p.acceptance() {
		return errNotServing
	}
	return err
}

// readPreamble reads exactly one preamble.
func readPreamble(r io.Reader) (*preamble, error) {
	var header [4]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(header[:])
	if size > maxPreamble {
		return nil, fmt.Errorf("a preamble of %d bytes is too large", size)
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return nil, err
	}
	p := new(preamble)
	return p, json.Unmarshal(body, p)
}

// Accept is the leader's end of a pipe. It makes the server's handshake with config, and has Options.Net adopt the
// connection if that is meant for this member, and this member serves. It owns nc, and blocks for a few timeouts at
// most.
func (r *Router) Accept(nc net.Conn, config *tls.Config) {
	if !r.enter() {
		closeSocket(nc)
		return
	}
	defer r.tasks.Done()
	defer context.AfterFunc(r.ctx, func() { closeSocket(nc) })()
	authenticated := r.unauthenticated.Add(nc)
	defer authenticated()

	err := r.opts.Net.Adopt(nc, netio.AdoptOptions{
		TLS:          config,
		PreambleTime: waitTimeouts * r.opts.Timeout,
		Preamble: func(follower io.ReadWriter) (*netio.Origin, error) {
			authenticated()
			return r.answer(follower)
		},
	})
	if err != nil {
		r.opts.Logf(logs.Verbose, "Refused a client that %s relays: %v", nc.RemoteAddr(), err)
	}
}

// answer reads a preamble, and accepts it if this member is the intended leader and is serving.
func (r *Router) answer(follower io.ReadWriter) (*netio.Origin, error) {
	p, err := readPreamble(follower)
	if err != nil {
		return nil, err
	}
	if err := r.awaitServing(p); err != nil {
		return nil, err
	}
	if _, err := follower.Write([]byte{p.acceptance()}); err != nil {
		return nil, err
	}
	return &netio.Origin{
		Remote: p.Remote, Local: p.Local, TLS: p.TLS, Certificate: p.Certificate,
		Via: uint64(p.Via), Trusted: p.Link, Resets: p.Resets, Login: p.Login,
	}, nil
}

// awaitServing returns nil if this member is the leader that p names, and is serving. It waits briefly, because a
// follower may learn that the leader serves before this router does.
func (r *Router) awaitServing(p *preamble) error {
	timer := clock.NewTimer(r.opts.Timeout / 4)
	defer timer.Stop()
	for {
		v := r.view.Load()
		switch {
		case v.closed:
			return errNotServing
		case !p.isFor(v.Route):
			return errMisrouted
		case v.Serving:
			return nil
		}
		select {
		case <-v.outdated:
		case <-timer.C:
			return errNotServing
		}
	}
}
