package harness

import (
	"math"
	"net"
	"regexp"
	"sync"
	"testing"

	"sigrun/internal/net/resp"
	"sigrun/internal/testkit"
)

const proxyBuffer = 64 << 10 // bytes

// Filter sees the bytes of each read on one side of a proxy, and returns those to forward. It returns nil to cut the
// connection instead. It may block, and each connection calls it from a goroutine of its own.
type Filter func(data []byte) []byte

// Filters change the traffic of a proxy. Either may be nil.
type Filters struct{ Requests, Replies Filter }

// Proxy stands in front of a server. It can cut the connections of clients or replicas, and hold back what the server
// sends at an exact byte. It is safe for concurrent use.
type Proxy struct {
	Addr, Port string

	t       testing.TB
	targets []string // new connections go to each in turn
	filters Filters
	running sync.WaitGroup

	mu      sync.Mutex
	changed sync.Cond
	limit   int // how many bytes each route may deliver
	routes  map[*route]bool
}

// route is one connection through a proxy. Proxy.mu guards the counts.
type route struct {
	client, server  net.Conn
	delivered, held int // bytes from the server
}

// NewProxy returns a proxy for the server at addr. It closes when the test ends.
func NewProxy(t testing.TB, addr string) *Proxy {
	t.Helper()
	return NewFilteringProxy(t, addr, Filters{})
}

// NewFilteringProxy is NewProxy for a proxy that passes the traffic through filters.
func NewFilteringProxy(t testing.TB, addr string, filters Filters) *Proxy {
	t.Helper()
	return startProxy(t, []string{addr}, filters)
}

// NewBalancer is NewProxy for a load balancer, which sends each new connection to the next of the addresses.
func NewBalancer(t testing.TB, addrs ...string) *Proxy {
	t.Helper()
	return startProxy(t, addrs, Filters{})
}

func startProxy(t testing.TB, targets []string, filters Filters) *Proxy {
	t.Helper()
	p := &Proxy{t: t, targets: targets, filters: filters, limit: math.MaxInt, routes: map[*route]bool{}}
	p.Port = FreePort(t)
	p.Addr = net.JoinHostPort(Host, p.Port)
	p.changed.L = &p.mu

	listener, err := net.Listen("tcp", p.Addr)
	testkit.NoError(t, err)
	p.running.Go(func() { p.serve(listener) })
	t.Cleanup(func() {
		_ = listener.Close()
		p.running.Wait()
	})
	return p
}

func (p *Proxy) serve(listener net.Listener) {
	defer p.Cut()
	for i := 0; ; i++ {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		p.open(client, p.targets[i%len(p.targets)])
	}
}

func (p *Proxy) open(client net.Conn, target string) {
	server, err := net.Dial("tcp", target)
	if err != nil {
		_ = client.Close()
		return
	}
	r := &route{client: client, server: server}
	p.update(func() { p.routes[r] = true })
	for _, forward := range []func(*route){p.forwardRequests, p.forwardReplies} {
		p.running.Go(func() {
			forward(r)
			p.update(func() { p.close(r) })
		})
	}
}

// next reads from conn into buf, and returns the bytes to forward. It returns nil if the route has to end.
func (f Filter) next(conn net.Conn, buf []byte) []byte {
	n, err := conn.Read(buf)
	switch {
	case err != nil:
		return nil
	case f == nil:
		return buf[:n]
	}
	return f(buf[:n])
}

func (p *Proxy) forwardRequests(r *route) {
	buf := make([]byte, proxyBuffer)
	for {
		data := p.filters.Requests.next(r.client, buf)
		if data == nil {
			return
		}
		// A failure must not end the route: what a dead server has sent may still be on its way.
		_, _ = r.server.Write(data)
	}
}

func (p *Proxy) forwardReplies(r *route) {
	buf := make([]byte, proxyBuffer)
	for {
		data := p.filters.Replies.next(r.server, buf)
		if data == nil {
			return
		}
		for len(data) > 0 {
			n := p.admit(r, len(data))
			if _, err := r.client.Write(data[:n]); err != nil {
				return
			}
			data = data[n:]
		}
	}
}

// admit waits until some of n bytes may pass or r is closed, and returns how many may.
func (p *Proxy) admit(r *route, n int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	r.held = n
	for p.routes[r] && r.delivered >= p.limit {
		p.changed.Wait()
	}
	r.held = 0
	n = max(min(n, p.limit-r.delivered), 0)
	r.delivered += n
	return n
}

// update runs f under the lock, and then wakes the routes that wait.
func (p *Proxy) update(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	p.changed.Broadcast()
}

// close ends a route. REQUIRES: p.mu.
func (p *Proxy) close(r *route) {
	_ = r.client.Close()
	_ = r.server.Close()
	delete(p.routes, r)
}

// Cut closes all connections and drops what they hold back. Clients may connect again.
func (p *Proxy) Cut() {
	p.update(func() {
		for r := range p.routes {
			p.close(r)
		}
	})
}

// HoldAfter lets each connection, present or future, deliver only the first n bytes from the server.
func (p *Proxy) HoldAfter(n int) { p.update(func() { p.limit = n }) }

// Hold delivers nothing more from the server. Clients can still send.
func (p *Proxy) Hold() { p.HoldAfter(0) }

// Release ends Hold and HoldAfter.
func (p *Proxy) Release() { p.HoldAfter(math.MaxInt) }

// Holding reports whether a connection has reached the limit and has more to deliver.
func (p *Proxy) Holding() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for r := range p.routes {
		if r.held > 0 && r.delivered >= p.limit {
			return true
		}
	}
	return false
}

// AwaitHolding waits until the proxy is Holding.
func (p *Proxy) AwaitHolding() {
	p.t.Helper()
	Await(p.t, "the proxy to reach its limit", p.Holding)
}

var infoRequest = regexp.MustCompile(`(?i)\*2\r\n\$4\r\ninfo\r\n\$\d+\r\n\w+\r\n`)

// NewTerseProxy is NewProxy for a stand-in for a managed service whose INFO says next to nothing, whatever section is
// asked for. It has neither the keyspace, nor the memory, nor any statistics.
func NewTerseProxy(t testing.TB, addr string) *Proxy {
	t.Helper()
	const info = "# Server\r\nredis_version:7.2.4\r\nredis_mode:standalone\r\n\r\n# Replication\r\nrole:master\r\n"
	echo := resp.AppendCommand(nil, "ECHO", info)
	return NewFilteringProxy(t, addr, Filters{Requests: func(data []byte) []byte {
		return infoRequest.ReplaceAllLiteral(data, echo)
	}})
}
