package fanout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

const (
	maxConns = 16          // connections per destination; further requests wait
	maxIdle  = time.Minute // idle time after which a connection is closed
	// maxAttempts is the most times a request is sent if the other node keeps closing the connection. A node does so
	// whenever an ACL user changes, and tools change several users in a row.
	maxAttempts = 8
)

// destination is a node, and the state that a connection to it needs.
type destination struct {
	addr      string // host:port
	forClient bool   // the connection acts for user, instead of primaryuser
	user      string
	db        int
	resp3     bool
	valkey    bool // ask for the reply formats of Valkey's modules
}

// links pools the connections to other nodes. Each connection carries one request at a time.
type links struct {
	ctx           context.Context
	dial          func(context.Context, string) (net.Conn, error) // the socket closes with its context
	config        *config.Store
	actForCommand string
	trusted       bool // connections need no login

	mu    sync.Mutex // guards the pools
	pools map[destination]*pool
}

// pool is the connections to one destination.
type pool struct {
	semaphore chan struct{} // limits concurrent requests to maxConns
	idle      []*conn       // most recently used last
	users     int           // count of requests and idle connections; the pool is deleted at 0
}

type conn struct {
	*client.Conn
	hangUp    context.CancelFunc
	stopTimer func() // cancels the idle timeout
}

// request is a command, or the commands of a transaction.
type request struct {
	encoded  []byte
	commands int
}

// with returns r with a further command.
func (r request) with(argv ...[]byte) request {
	return request{resp.AppendCommand(r.encoded, argv...), r.commands + 1}
}

// do sends a request and returns its reply, which may be an error reply. It resends the request if the connection
// breaks.
func (l *links) do(ctx context.Context, to destination, request request) (client.Reply, error) {
	p := l.acquire(to)
	defer l.update(to, p, func() { p.users-- })
	select {
	case p.semaphore <- struct{}{}:
		defer func() { <-p.semaphore }()
	case <-ctx.Done():
		return client.Reply{}, ctx.Err()
	}

	idle := l.take(to, p)
	reply, err := l.try(ctx, to, p, idle, request)
	for attempt := 1; attempt < maxAttempts && hungUp(err); attempt++ {
		reply, err = l.try(ctx, to, p, nil, request)
	}
	return reply, err
}

// try sends a request over c, or over a new connection if c is nil.
func (l *links) try(ctx context.Context, to destination, p *pool, c *conn, request request) (client.Reply, error) {
	var err error
	if c == nil {
		c, err = l.connect(ctx, to)
	}
	if err != nil {
		return client.Reply{}, cmp.Or(ctx.Err(), err)
	}
	reply, err := c.exchange(ctx, request)
	if err == nil {
		l.keep(to, p, c)
	}
	return reply, err
}

// hungUp reports whether err means that an established connection has broken.
func hungUp(err error) bool {
	var failed *net.OpError
	if errors.As(err, &failed) {
		return failed.Op != "dial"
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// acquire returns the pool of a destination, and counts the caller among its users.
func (l *links) acquire(to destination) *pool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pools[to] == nil {
		l.pools[to] = &pool{semaphore: make(chan struct{}, maxConns)}
	}
	l.pools[to].users++
	return l.pools[to]
}

// update calls change with l.mu held, and then deletes the pool p if it has no users left.
func (l *links) update(to destination, p *pool, change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	if p.users == 0 && l.pools[to] == p {
		delete(l.pools, to)
	}
}

// take removes the most recently used idle connection from p and returns it, or nil if there is none.
func (l *links) take(to destination, p *pool) (c *conn) {
	l.update(to, p, func() {
		if last := len(p.idle) - 1; last >= 0 {
			c = p.idle[last]
			p.idle = p.idle[:last]
			p.users--
			c.stopTimer()
		}
	})
	return c
}

// keep returns c to the pool, where it is closed after maxIdle without use.
func (l *links) keep(to destination, p *pool, c *conn) {
	expire := func() {
		if i := slices.Index(p.idle, c); i >= 0 {
			p.idle = slices.Delete(p.idle, i, i+1)
			p.users--
			c.hangUp()
		}
	}
	l.update(to, p, func() {
		p.idle = append(p.idle, c)
		p.users++
		c.stopTimer = clock.AfterFunc(clock.Real, maxIdle, func() { l.update(to, p, expire) })
	})
}

// connect opens a connection and logs in. Cancelling ctx has no effect once connect has returned.
func (l *links) connect(ctx context.Context, to destination) (*conn, error) {
	life, hangUp := context.WithCancel(l.ctx)
	stopWatching := context.AfterFunc(ctx, hangUp)
	defer stopWatching()
	socket, err := l.dial(life, to.addr)
	if err != nil {
		hangUp()
		return nil, err
	}

	c := &conn{Conn: client.NewConn(socket), hangUp: hangUp}
	for _, words := range l.greeting(to) {
		if _, err := c.Do(words...); err != nil {
			hangUp()
			return nil, fmt.Errorf("logging in with primaryuser and primaryauth: %w", err)
		}
	}
	return c, nil
}

// greeting returns the commands that prepare a new connection.
func (l *links) greeting(to destination) [][]string {
	login := client.Endpoint{DB: to.db, RESP3: to.resp3}
	if password := l.config.String(config.PrimaryAuth); password != "" && !l.trusted {
		login.User, login.Password = l.config.String(config.PrimaryUser), password
	}
	user := to.user
	switch {
	case to.forClient:
	case l.trusted:
		return login.Login()
	default:
		user = cmp.Or(login.User, "default")
	}
	actFor := []string{l.actForCommand, user}
	if to.valkey {
		actFor = append(actFor, valkeyLibrary)
	}
	return append(login.Login(), actFor)
}

// exchange sends a request, and returns the first error reply or else the last reply. It hangs up if that fails.
func (c *conn) exchange(ctx context.Context, request request) (reply client.Reply, err error) {
	stop := context.AfterFunc(ctx, c.hangUp)
	_, err = c.Socket.Write(request.encoded)
	for i := 0; i < request.commands && err == nil; i++ {
		var next client.Reply
		next, err = c.Receive()
		if reply.Err == nil {
			reply = next
		}
	}
	if inTime := stop(); !inTime {
		err = ctx.Err()
	}
	if err != nil {
		c.hangUp()
	}
	return reply, err
}
