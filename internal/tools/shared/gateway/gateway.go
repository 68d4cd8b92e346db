// Package gateway holds the connections of one session of the console.
//
// Each is an ordinary connection as the session's ACL user, in RESP2. A Gateway dials only the server that the tool
// was started for, the seed, and the nodes that the topology names.
package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// Target is a database of a node. An empty Node means the seed.
type Target struct {
	Node string `json:"node"`
	DB   int    `json:"db"`
}

// ErrRevoked says that the seed does not accept the session's credentials.
var ErrRevoked = errors.New("the server does not accept this user and password")

// ErrUnknownNode refuses an address that the topology does not name.
var ErrUnknownNode = errors.New("there is no such node in the topology visible to this user")

// ErrUnconfirmed refuses a node that has only announced itself. It would learn the session's password.
var ErrUnconfirmed = errors.New("the console will not connect until you confirm this node on the Topology screen")

const (
	// Timeout is how long a node may take to answer, except at the prompt.
	Timeout = 10 * time.Second
	// Recheck is how often a session presents its credentials again. A server keeps the connections of a user who was
	// disabled or whose password has changed, so nothing else would tell.
	Recheck = 5 * time.Second

	poolSize = 3 // connections to each node
	maxNodes = 4096
)

// Gateway is safe for concurrent use.
type Gateway struct {
	// Discover, unless nil, is called for an unknown address. It should find the topology and Allow its nodes.
	Discover func(ctx context.Context)
	// TrustsAll makes Propose the same as Allow.
	TrustsAll bool

	seed    client.Endpoint
	clock   clock.Clock
	revoked atomic.Bool

	mu     sync.Mutex
	pools  map[string]*pool // keyed by address; several addresses may map to the seed
	closed bool
}

// pool is the connections to one node. Gateway.mu guards the fields that change.
type pool struct {
	endpoint    client.Endpoint
	inUse       chan struct{} // semaphore with poolSize slots
	unconfirmed atomic.Bool
	idle        []*remote.Conn
	checked     clock.Mono // when the node last accepted the credentials
}

// New returns a Gateway with the credentials of seed. It does not connect yet.
func New(seed client.Endpoint, clk clock.Clock) *Gateway {
	seed.DB, seed.RESP3 = 0, false
	return &Gateway{seed: seed, clock: clk, pools: map[string]*pool{seed.Addr: newPool(seed)}}
}

func newPool(e client.Endpoint) *pool {
	return &pool{endpoint: e, inUse: make(chan struct{}, poolSize)}
}

// Seed returns the address of the seed.
func (g *Gateway) Seed() string { return g.seed.Addr }

// SeedEndpoint returns the seed with the session's credentials, for a tool that opens its own connections.
func (g *Gateway) SeedEndpoint() client.Endpoint { return g.seed }

// Revoked reports whether the seed has refused the credentials at any time.
func (g *Gateway) Revoked() bool { return g.revoked.Load() }

// Allow lets the Gateway dial an address that the topology names. It returns the address by which the node is known.
func (g *Gateway) Allow(addr string) string {
	known := g.Propose(addr)
	g.Confirm(known)
	return known
}

// Confirm lets the Gateway dial a proposed node. It ignores any other address.
func (g *Gateway) Confirm(addr string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if p := g.pools[addr]; p != nil {
		p.unconfirmed.Store(false)
	}
}

// Propose registers an untrusted node address, which a client of the server may have chosen, and returns the address by
// which the node is known. A session with a password dials it only after Confirm.
func (g *Gateway) Propose(addr string) string { return g.ProposeNamed(addr, "") }

// ProposeNamed registers an untrusted node address like Propose, along with the host name that its cluster announces. A
// known node keeps its name.
func (g *Gateway) ProposeNamed(addr, hostname string) string {
	e := g.seed.At(addr)
	e.Announced = hostname
	g.mu.Lock()
	defer g.mu.Unlock()
	if p := g.pools[e.Addr]; p != nil {
		return p.endpoint.Addr
	}
	if len(g.pools) < maxNodes {
		p := newPool(e)
		p.unconfirmed.Store(e.Password != "" && !g.TrustsAll)
		g.pools[e.Addr] = p
	}
	return e.Addr
}

// Alias notes that other nodes know the seed by this address. Behind a forwarded port, only the seed's own works.
func (g *Gateway) Alias(addr string) {
	addr = g.seed.At(addr).Addr
	g.mu.Lock()
	defer g.mu.Unlock()
	seed := g.pools[g.seed.Addr]
	if p := g.pools[addr]; p != nil && p != seed {
		p.closeIdle()
	}
	g.pools[addr] = seed
}

// Close closes the idle connections, and the others when they are done.
func (g *Gateway) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	for _, p := range g.pools {
		p.closeIdle()
	}
}

func (p *pool) closeIdle() {
	for _, c := range p.idle {
		c.Close()
	}
	p.idle = nil
}

func (g *Gateway) find(ctx context.Context, node string) (*pool, error) {
	lookUp := func() *pool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.pools[cmp.Or(node, g.seed.Addr)]
	}
	if lookUp() == nil && g.Discover != nil {
		g.Discover(ctx)
	}
	p := lookUp()
	switch {
	case p == nil:
		return nil, fmt.Errorf("%.100q: %w", node, ErrUnknownNode)
	case p.unconfirmed.Load():
		return nil, fmt.Errorf("%s: %w", p.endpoint, ErrUnconfirmed)
	}
	return p, nil
}

// Endpoint returns a node's address with the session's credentials. It fails if the Gateway may not dial the node.
func (g *Gateway) Endpoint(ctx context.Context, node string) (client.Endpoint, error) {
	p, err := g.find(ctx, node)
	if err != nil {
		return client.Endpoint{}, err
	}
	return p.endpoint, nil
}

// Dial returns a connection outside the pool, which the caller must close.
func (g *Gateway) Dial(ctx context.Context, t Target) (*remote.Conn, error) {
	p, err := g.find(ctx, t.Node)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	c := newConn(p.endpoint)
	if err = c.Open(ctx); err != nil {
		return nil, g.explainLogin(p, err)
	}
	if err := c.Select(ctx, t.DB); err != nil {
		c.Close()
		return nil, Explain(c.Addr, err)
	}
	return c, nil
}

// With lends f a connection of the pool, with a context that ends after Timeout. f must leave it outside of a
// transaction, or return an error.
func (g *Gateway) With(ctx context.Context, t Target, f func(context.Context, *remote.Conn) error) error {
	p, err := g.find(ctx, t.Node)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	select {
	case p.inUse <- struct{}{}:
		defer func() { <-p.inUse }()
	case <-ctx.Done():
		return Explain(p.endpoint.Addr, ctx.Err())
	}
	c, err := g.take(ctx, p)
	if err != nil {
		return g.explainLogin(p, err)
	}
	if err = c.Select(ctx, t.DB); err == nil {
		err = f(ctx, c)
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	mayStopTouching := c.NoTouchErr != nil && !remote.Unavailable(c.NoTouchErr) // as after loading
	if err != nil || mayStopTouching || g.closed || g.pools[p.endpoint.Addr] != p {
		c.Close()
	} else {
		p.idle = append(p.idle, c)
	}
	return Explain(c.Addr, err)
}

// Verify returns an error unless a node has accepted the credentials within Recheck, or does so now.
func (g *Gateway) Verify(ctx context.Context, node string) error {
	return g.With(ctx, Target{Node: node}, func(context.Context, *remote.Conn) error { return nil })
}

// take returns a connection whose credentials are still good.
func (g *Gateway) take(ctx context.Context, p *pool) (c *remote.Conn, err error) {
	g.mu.Lock()
	now := g.clock.Mono()
	isDue := now.Sub(p.checked) >= Recheck
	if last := len(p.idle) - 1; last >= 0 {
		c, p.idle = p.idle[last], p.idle[:last]
	}
	g.mu.Unlock()

	switch {
	case c == nil || !c.Alive():
		c = newConn(p.endpoint)
		err = c.Open(ctx)
	case isDue:
		err = recheck(ctx, c)
	default:
		return c, nil
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	p.checked = now
	return c, nil
}

func (g *Gateway) explainLogin(p *pool, err error) error {
	if client.IsAuthError(err) && p.endpoint.Addr == g.seed.Addr {
		g.revoked.Store(true)
		return ErrRevoked
	}
	return Explain(p.endpoint.Addr, err)
}

// Explain words an error of the node at addr for people. It returns nil for nil.
func Explain(addr string, err error) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s is not responding", addr)
	case errors.Is(err, remote.ErrTooLarge):
		return errTooLarge
	case remote.Refused(err):
		return fmt.Errorf("%s: %w", addr, err)
	}
	return err
}

// Run sends commands together, and returns a reply for each. It follows the redirections of a cluster once. An error
// means that any of the commands may have run.
func (g *Gateway) Run(ctx context.Context, t Target, commands ...[]string) ([]client.Reply, error) {
	replies, err := g.pipeline(ctx, t, commands)
	if err != nil {
		return nil, err
	}
	for i, r := range replies {
		node, asks, redirected := g.Redirection(r.Err)
		if !redirected {
			continue
		}
		again := [][]string{commands[i]}
		if asks {
			again = [][]string{{"ASKING"}, commands[i]}
		}
		there, err := g.pipeline(ctx, Target{node, t.DB}, again)
		if err != nil {
			return nil, err
		}
		replies[i] = there[len(there)-1]
	}
	return replies, nil
}

// Do runs one command, following a cluster redirection once. It returns an error reply as a client.Error.
func (g *Gateway) Do(ctx context.Context, t Target, command ...string) (client.Reply, error) {
	replies, err := g.Run(ctx, t, command)
	if err != nil {
		return client.Reply{}, err
	}
	return replies[0], replies[0].Err
}

func (g *Gateway) pipeline(ctx context.Context, t Target, commands [][]string) (replies []client.Reply, err error) {
	err = g.With(ctx, t, func(ctx context.Context, c *remote.Conn) (err error) {
		replies, err = c.Pipeline(ctx, commands...)
		return err
	})
	return replies, err
}

// Redirection returns the node that a MOVED or an ASK names. A script can forge those, so the Gateway still dials that
// node only if the topology has it.
func (g *Gateway) Redirection(err error) (node string, asks, ok bool) {
	reply, _ := errors.AsType[client.Error](err)
	words := strings.Fields(string(reply))
	if len(words) != 3 || words[0] != "MOVED" && words[0] != "ASK" {
		return "", false, false
	}
	return g.seed.At(words[2]).Addr, words[0] == "ASK", true
}
