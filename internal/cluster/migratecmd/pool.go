package migratecmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/peer"
	"sigrun/internal/net/resp"
)

// This file stores keys on another server with RESTORE, for MIGRATE. It handles
// only payloads. The caller reads the keys and decides what happens to them afterwards.
//
// Migrations come in batches, so one connection per target is cached for a while. A
// request has exclusive use of it until it ends.

const (
	// keepIdle is how long a connection is kept that nobody uses.
	keepIdle = 10 * time.Second
	// maxIdle is how many such are kept.
	maxIdle = 64
	// writeSize is how much is sent within one timeout, in bytes.
	writeSize = 64 << 10
	// maxReplyLine bounds what a target may say in a line, in bytes.
	maxReplyLine = 16 << 10
)

// Item is a key to store.
type Item struct {
	Key     []byte
	TTL     int64 // milliseconds; 0: it never expires
	Payload []byte
}

// Request is what to store, and where.
type Request struct {
	Host    string
	Port    uint16
	DB      int64
	Auth    [][]byte // the arguments of AUTH: none, a password, or a user and a password
	Replace bool
	Asking  bool          // send RESTORE-ASKING, for a node that imports the slot
	Timeout time.Duration // for each connect, write and read
	Items   []Item

	// Large asks the target first to lift its limits on the size of requests. Only Sigrun can.
	Large bool
	// Older converts a payload to older versions, from the newest on. They are tried in turn if the
	// target refuses a version, and the connection remembers how far that went.
	Older []func(payload []byte) ([]byte, error)
	// Downgraded, unless nil, is called when a connection has found that it needs Older[i].
	Downgraded func(i int)
}

// ErrConnect, ErrWrite and ErrRead tell at what a request failed; what came before may
// have been done.
var (
	ErrConnect = errors.New("connecting")
	ErrWrite   = errors.New("writing")
	ErrRead    = errors.New("reading")
)

// TargetError is an error reply from the target, without its minus sign.
type TargetError string

// Error is what the target said.
func (e TargetError) Error() string { return string(e) }

// Pool holds idle connections. The zero Pool is ready to use.
type Pool struct {
	// Dialer opens new connections.
	Dialer peer.Dialer

	mu     sync.Mutex
	idle   map[connection]*conn
	closed bool
}

// conn is a connection to a target.
type conn struct {
	net.Conn
	r    *bufio.Reader
	db   int64  // that is selected
	stop func() // ends the time that it is kept

	refusedVersions int  // how many the target has refused; with n > 0 it needs Request.Older[n-1]
	askedForLarge   bool // LIFTLIMITS has been sent
}

// connection is whom a connection goes to, and as whom: nobody gets one that somebody else
// has logged in with.
type connection struct{ addr, auth string }

// Store stores the items of r and reports which of them the target accepted. The error
// is the first one: ErrConnect, ErrWrite or ErrRead, a TargetError, or one of r.Older.
// Store gives up when ctx is done.
func (p *Pool) Store(ctx context.Context, r *Request) (taken []bool, err error) {
	to := connection{net.JoinHostPort(r.Host, strconv.Itoa(int(r.Port))), string(resp.AppendCommand(nil, r.Auth...))}
	for {
		c, used, err := p.take(ctx, to, r.Timeout)
		if err != nil {
			return make([]bool, len(r.Items)), err
		}
		stop := context.AfterFunc(ctx, func() { _ = c.Close() })
		rest := *r
		if used {
			rest.Auth = nil // mayLogIn sends it
		}
		if used && !c.mayLogIn(r) {
			stop()
			_ = c.Close()
			continue
		}
		t := transfer{conn: c, request: &rest, taken: make([]bool, len(r.Items))}
		err = t.run()
		taken, answered := t.taken, t.answered
		if !errors.Is(err, ErrWrite) && !errors.Is(err, ErrRead) && stop() {
			p.put(to, c)
			return taken, err
		}
		stop()
		_ = c.Close()
		if !used || answered || errors.Is(err, os.ErrDeadlineExceeded) || ctx.Err() != nil {
			return taken, err
		}
		// The target closed a connection that had been idle: once more, with a new one.
	}
}

// take is a connection to a target, a used one if there is one.
func (p *Pool) take(ctx context.Context, to connection, timeout time.Duration) (c *conn, used bool, err error) {
	p.mu.Lock()
	c = p.idle[to]
	delete(p.idle, to)
	p.mu.Unlock()
	if c != nil {
		c.stop()
		return c, true, nil
	}
	nc, err := p.dial(ctx, to.addr, timeout)
	if dns := (*net.DNSError)(nil); errors.As(err, &dns) {
		return nil, false, fmt.Errorf("%w: %w", ErrConnect, err)
	}
	if err != nil { // the host was found, but nobody is there: Valkey notices when it writes
		return nil, false, fmt.Errorf("%w: %w", ErrWrite, err)
	}
	return &conn{Conn: nc, r: bufio.NewReaderSize(nc, maxReplyLine), db: noDB}, false, nil
}

func (p *Pool) dial(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return p.Dialer.Dial(ctx, addr)
}

// put keeps c for the next request.
func (p *Pool) put(to connection, c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.idle[to] != nil || len(p.idle) >= maxIdle {
		_ = c.Close()
		return
	}
	if p.idle == nil {
		p.idle = map[connection]*conn{}
	}
	p.idle[to] = c
	c.stop = clock.AfterFunc(clock.Real, keepIdle, func() { p.drop(to, c) })
}

// drop closes c if nobody has taken it.
func (p *Pool) drop(to connection, c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idle[to] == c {
		delete(p.idle, to)
		_ = c.Close()
	}
}

// Idle returns the number of connections that wait for the next request.
func (p *Pool) Idle() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.idle)
}

// Close closes the idle connections; those in use are closed when their requests end.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for to, c := range p.idle {
		c.stop()
		_ = c.Close()
		delete(p.idle, to)
	}
}

// mayLogIn reports whether the target still accepts the credentials with which c has logged in. After
// a failed AUTH it would stay logged in, and would store the keys that follow.
func (c *conn) mayLogIn(r *Request) bool {
	if len(r.Auth) == 0 {
		return true
	}
	if err := c.write(appendAuth(nil, r), r.Timeout); err != nil {
		return false
	}
	said, err := c.reply(r.Timeout)
	return said == nil && err == nil
}

func appendAuth(b []byte, r *Request) []byte {
	return resp.AppendCommand(b, append([][]byte{[]byte("AUTH")}, r.Auth...)...)
}

// write writes b in pieces, each within the timeout.
func (c *conn) write(b []byte, timeout time.Duration) error {
	for len(b) > 0 {
		_ = c.SetWriteDeadline(clock.Deadline(timeout))
		n, err := c.Write(b[:min(len(b), writeSize)])
		if err != nil {
			return fmt.Errorf("%w: %w", ErrWrite, err)
		}
		b = b[n:]
	}
	return nil
}

// reply reads one reply. said is what the target complains of; a target that does not
// speak the protocol is as good as gone.
func (c *conn) reply(timeout time.Duration) (said, err error) {
	_ = c.SetReadDeadline(clock.Deadline(timeout))
	b, err := c.r.ReadSlice('\n')
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRead, err)
	}
	switch line := strings.TrimRight(string(b), "\r\n"); {
	case strings.HasPrefix(line, "-"):
		return TargetError(line[1:]), nil
	case strings.HasPrefix(line, "+"):
		return nil, nil
	default:
		return nil, fmt.Errorf("%w: a reply that begins with %.20q", ErrRead, line)
	}
}
