package fleets

import (
	"io"
	"math"
	"net"
	"strconv"
	"sync"
	"testing"

	"sigrun/internal/testkit"
)

// Proxy stands in front of a primary. It can cut the connections of replicas, and hold back
// what the primary sends at an exact byte. It is safe for concurrent use.
type Proxy struct {
	Port string

	t       testing.TB
	running sync.WaitGroup

	mu      sync.Mutex
	changed sync.Cond
	limit   int
	routes  map[*route]bool
}

// route is one connection through a proxy. Proxy.mu guards the counts.
type route struct {
	replica, primary net.Conn
	delivered, held  int
}

// NewProxy returns a proxy for the server on port. It closes when the test ends.
func NewProxy(t testing.TB, port string) *Proxy {
	t.Helper()
	p := &Proxy{t: t, Port: strconv.Itoa(testkit.FreePort(t)), limit: math.MaxInt, routes: map[*route]bool{}}
	p.changed.L = &p.mu
	listener, err := net.Listen("tcp", net.JoinHostPort(Host, p.Port))
	testkit.NoError(t, err)
	p.running.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			p.open(conn, port)
		}
		p.Cut()
	})
	t.Cleanup(func() {
		_ = listener.Close()
		p.running.Wait()
	})
	return p
}

func (p *Proxy) open(replica net.Conn, port string) {
	primary, err := net.Dial("tcp", net.JoinHostPort(Host, port))
	if err != nil {
		_ = replica.Close()
		return
	}
	r := &route{replica: replica, primary: primary}
	p.update(func() { p.routes[r] = true })
	p.running.Go(func() {
		if _, err := io.Copy(primary, replica); err != nil {
			_, _ = io.Copy(io.Discard, replica) // what a dead primary has sent may still be on its way
		}
		p.update(func() { p.close(r) })
	})
	p.running.Go(func() {
		p.deliver(r)
		p.update(func() { p.close(r) })
	})
}

func (p *Proxy) deliver(r *route) {
	buf := make([]byte, 64<<10)
	for {
		n, err := r.primary.Read(buf)
		for rest := buf[:n]; len(rest) > 0 && err == nil; rest = rest[n:] {
			n, err = r.replica.Write(rest[:p.admit(r, len(rest))])
		}
		if err != nil {
			return
		}
	}
}

// admit waits until some of n bytes may pass or r is closed, and returns how many may.
func (p *Proxy) admit(r *route, n int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	for r.held = n; p.routes[r] && r.delivered >= p.limit; {
		p.changed.Wait()
	}
	n = max(min(n, p.limit-r.delivered), 0)
	r.delivered, r.held = r.delivered+n, 0
	return n
}

func (p *Proxy) update(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	p.changed.Broadcast()
}

// close ends a route. REQUIRES: p.mu.
func (p *Proxy) close(r *route) {
	_, _ = r.replica.Close(), r.primary.Close()
	delete(p.routes, r)
}

// Cut closes all connections and drops what they hold back. Replicas may connect again.
func (p *Proxy) Cut() {
	p.update(func() {
		for r := range p.routes {
			p.close(r)
		}
	})
}

// HoldAfter lets each connection, present or future, deliver only its first n bytes.
func (p *Proxy) HoldAfter(n int) { p.update(func() { p.limit = n }) }

// Hold delivers nothing more. Replicas can still send.
func (p *Proxy) Hold() { p.HoldAfter(0) }

// Release ends Hold and HoldAfter.
func (p *Proxy) Release() { p.HoldAfter(math.MaxInt) }

// Holding reports whether a connection has reached the limit and has more to deliver.
func (p *Proxy) Holding() (holding bool) {
	p.update(func() {
		for r := range p.routes {
			holding = holding || r.held > 0 && r.delivered >= p.limit
		}
	})
	return holding
}

// AwaitHolding waits until the proxy is Holding.
func (p *Proxy) AwaitHolding() {
	p.t.Helper()
	testkit.Eventually(p.t, "the proxy to reach its limit", p.Holding)
}
