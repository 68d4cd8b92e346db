package migratecmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/peer"
	"sigrun/internal/net/resp"
)

// These limits are Valkey's.
const (
	idleTimeout = 10 * time.Second
	maxIdle     = 64 // connections
)

// Pool keeps one idle connection per target for a while, because migrations come in batches. A request
// has its connection to itself until it ends. The zero Pool is ready to use.
type Pool struct {
	// Dialer opens new connections.
	Dialer peer.Dialer

	mu     sync.Mutex
	idle   map[destination]*conn
	closed bool
}

// destination is the pool's key: an address and credentials. Including the credentials keeps a client from reusing a
// connection whose password it does not know.
type destination struct{ addr, auth string }

func destinationOf(r *request) destination {
	return destination{
		addr: net.JoinHostPort(r.host, strconv.Itoa(int(r.port))),
		auth: string(resp.AppendCommand(nil, r.auth...)),
	}
}

// store sends the items of r, and reports which of them the target has stored. It returns the first
// error: errConnect, errWrite, errRead, a client.Error or an *rdb.UnsupportedError. It gives up when ctx ends.
func (p *Pool) store(ctx context.Context, r *request) (stored []bool, err error) {
	to := destinationOf(r)
	for c := p.take(to); c != nil; c = p.take(to) {
		t := newTransfer(c, r)
		t.reused = true
		err = p.run(ctx, to, t)

		// The target may have closed the connection while it was idle. Then another one gets a try.
		wasStale := isBroken(err) && !t.answered && !errors.Is(err, os.ErrDeadlineExceeded) && ctx.Err() == nil
		if !wasStale && err != errLoginRefused {
			return t.stored, err
		}
	}

	c, err := p.dial(ctx, to.addr, r.timeout)
	if err != nil {
		return make([]bool, len(r.items)), err
	}
	t := newTransfer(c, r)
	err = p.run(ctx, to, t)
	return t.stored, err
}

// run runs a transfer, and then keeps or closes its connection.
func (p *Pool) run(ctx context.Context, to destination, t *transfer) error {
	stopWatching := context.AfterFunc(ctx, t.conn.Close)
	err := t.run()
	stillOpen := stopWatching()
	if stillOpen && !isBroken(err) && err != errLoginRefused {
		p.put(to, t.conn)
	} else {
		t.conn.Close()
	}
	return err
}

func isBroken(err error) bool { return errors.Is(err, errWrite) || errors.Is(err, errRead) }

func (p *Pool) dial(ctx context.Context, addr string, timeout time.Duration) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	socket, err := p.Dialer.Dial(ctx, addr)

	var unknownHost *net.DNSError
	switch {
	case errors.As(err, &unknownHost):
		return nil, fmt.Errorf("%w: %w", errConnect, err)
	case err != nil: // Valkey connects in the background, and notices this only when it writes
		return nil, fmt.Errorf("%w: %w", errWrite, err)
	}
	return newConn(socket), nil
}

// take returns the idle connection to a destination, or nil.
func (p *Pool) take(to destination) *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.idle[to]
	if c != nil {
		delete(p.idle, to)
		c.stopTimer()
	}
	return c
}

// put keeps c for the next request, if there is room.
func (p *Pool) put(to destination, c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.idle[to] != nil || len(p.idle) >= maxIdle {
		c.Close()
		return
	}
	if p.idle == nil {
		p.idle = map[destination]*conn{}
	}
	p.idle[to] = c
	c.stopTimer = clock.AfterFunc(clock.Real, idleTimeout, func() { p.expire(to, c) })
}

// expire closes c if nobody has taken it.
func (p *Pool) expire(to destination, c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idle[to] == c {
		delete(p.idle, to)
		c.Close()
	}
}

// Idle returns the number of connections that wait for the next request.
func (p *Pool) Idle() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.idle)
}

// Close closes the idle connections. Those in use close when their requests end.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, c := range p.idle {
		c.stopTimer()
		c.Close()
	}
	clear(p.idle)
}
