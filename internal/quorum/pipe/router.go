// Package pipe relays client connections from any member of a quorum group to its leader. It makes no decisions about
// the group.
//
// Clients of a single server do not follow redirections. A follower could forward their commands one by one, but it
// would have to mirror the state of each connection: its user, its transaction, its subscriptions. So it forwards the
// whole connection instead, and all that state exists only on the leader.
//
// A member that does not serve diverts new connections to its [Router]. Each waits there until a leader is known. The
// router then opens a connection of its own to the leader, names the client in a preamble, and waits for the go-ahead.
// Up to that point no byte of the client has been passed on, so a failed attempt can be repeated. From then on the
// router copies bytes both ways, and parses nothing.
//
// When the leader changes, a pipe stops passing on requests, delivers the remaining replies, and closes.
package pipe

import (
	"context"
	"crypto/tls"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/peer"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
)

const (
	// waitTimeouts is how long clients wait for a leader, in multiples of Options.Timeout.
	waitTimeouts = 2
	// maxDials bounds the pipes that are being opened. Without a bound, a crowd of clients would slow each other's
	// handshakes down until all of them time out.
	maxDials = 64
	// maxUnauthenticated limits the accepted pipes that have not authenticated yet. It allows for maxDials from every
	// follower.
	maxUnauthenticated = (quorum.MaxMembers + 1) * maxDials
	// maxRefusals bounds the clients that are being turned away.
	maxRefusals = 256
	// handshakeTime is how long the TLS handshake of a client may take.
	handshakeTime = 10 * time.Second
	// closeTime is how long Close lets pipes deliver replies.
	closeTime = silenceTime + 100*time.Millisecond
	// never is a time on the monotonic clock that does not come.
	never = math.MaxInt64
)

// Route says where clients go.
type Route struct {
	Serving bool          // this member serves
	Leader  quorum.Member // the member that serves; zero if there is none
	Elected bool          // there is a leader, which may serve soon
	Self    quorum.ID
	Group   string
}

// relays reports whether another member serves.
func (r Route) relays() bool { return !r.Serving && r.Leader.ID != 0 && r.Leader.ID != r.Self }

// Options configure New. All are required.
type Options struct {
	// Net adopts the connections that this member serves itself.
	Net *netio.Server
	// Dial opens a connection whose other end goes to Router.Accept.
	Dial func(ctx context.Context, to quorum.Addr) (*tls.Conn, error)
	// Timeout is the setting quorum-timeout.
	Timeout time.Duration
	// MaxClients bounds the connections that wait or are relayed. It is called for each new one.
	MaxClients func() int
	// Logf must be rate-limited, because clients can trigger log lines.
	Logf logs.Func
}

// Router owns the connections that wait for a leader or are relayed to one. It is safe for concurrent use.
type Router struct {
	opts            Options
	handshakeTime   time.Duration
	lingerTime      time.Duration
	take            func(net.Conn, *netio.Listener) // r.divert, bound only once
	dials           chan struct{}                   // a semaphore that limits concurrent dials to maxDials
	forwarder       *netio.Forwarder
	unauthenticated peer.Pending
	refusals        peer.Pending

	view     atomic.Pointer[view]
	stopping atomic.Bool // no new pipes are opened; see StopRelaying

	ctx    context.Context // ends when Close stops waiting, which closes all sockets
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu               sync.Mutex // guards what follows, and changes of view
	waiting, relayed int
}

// view is an immutable snapshot of the routing state.
type view struct {
	Route
	closed bool
	// giveUpAt is when clients stop waiting for a leader. It equals the constant never while a
	// member serves.
	giveUpAt   clock.Mono
	leadership *leadership
	outdated   chan struct{} // closed when another view has replaced this one
}

// leadership is the state shared by all pipes to one leader. It lasts until Route.Leader changes.
type leadership struct {
	over   atomic.Bool
	outage atomic.Pointer[outage] // nil unless the last attempt to open a pipe has failed
	// drainTimeout is how long the pipes wait for further replies after the leadership ends, in nanoseconds. 0 means
	// silenceTime.
	drainTimeout atomic.Int64
	ctx          context.Context // ends soon after over is set
	cancel       context.CancelFunc
}

func newLeadership() *leadership {
	t := new(leadership)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// New returns a Router that knows no leader. The caller must close it.
func New(o Options) *Router {
	r := &Router{
		opts:            o,
		handshakeTime:   handshakeTime,
		lingerTime:      lingerTime,
		dials:           make(chan struct{}, maxDials),
		forwarder:       netio.NewForwarder(max(1, len(o.Net.Loops())/2)),
		unauthenticated: peer.Pending{Limit: maxUnauthenticated, Timeout: waitTimeouts * o.Timeout},
		refusals:        peer.Pending{Limit: maxRefusals, Timeout: drainTime},
	}
	r.take = r.divert
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.view.Store(&view{giveUpAt: r.waitEnd(), leadership: newLeadership(), outdated: make(chan struct{})})
	return r
}

// SetRoute changes where clients go. If the leader has changed, no request that arrives after the call is relayed to
// the old leader. It never blocks, and costs one comparison if nothing has changed.
func (r *Router) SetRoute(route Route) {
	if r.view.Load().Route == route {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.view.Load()
	if old.closed {
		return
	}
	next := &view{Route: route, giveUpAt: old.giveUpAt}
	switch {
	case route.Serving || route.relays():
		next.giveUpAt = never
	case old.giveUpAt == never, route.Elected && !old.Elected:
		next.giveUpAt = r.waitEnd()
	}
	r.replace(old, next)
}

// StopServing makes new connections wait for the next leader. A leader calls it before it closes its connections, whose
// clients may come back sooner than the next SetRoute.
func (r *Router) StopServing() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.view.Load(); old.Serving {
		next := &view{Route: old.Route, giveUpAt: r.waitEnd()}
		next.Serving, next.Leader = false, quorum.Member{}
		r.replace(old, next)
	}
}

// replace puts next into effect. The caller holds mu.
func (r *Router) replace(old, next *view) {
	invariant.Assert(old == r.view.Load() && !old.closed, "pipe: an outdated or final view is replaced")
	next.leadership, next.outdated = old.leadership, make(chan struct{})
	if next.Leader != old.Leader || next.Group != old.Group || next.closed {
		next.leadership = newLeadership()
		if handsOver := next.Elected && next.Leader.ID == 0; handsOver { // the last replies wait for a commit
			old.leadership.drainTimeout.Store(int64(r.opts.Timeout))
		}
		old.leadership.over.Store(true)
		r.tasks.Go(old.leadership.cancel) // with thousands of pipes, cancel is too slow to call inline
	}
	r.view.Store(next)
	close(old.outdated)
}

// waitEnd returns the deadline of a wait for a leader that starts now.
func (r *Router) waitEnd() clock.Mono { return clock.Real.Mono().Add(waitTimeouts * r.opts.Timeout) }

// Divert returns the function that takes over new client connections, or nil while this member serves them itself. It
// implements netio.ListenOptions.Divert.
func (r *Router) Divert() func(net.Conn, *netio.Listener) {
	if r.view.Load().Serving {
		return nil
	}
	return r.take
}

// Relays reports whether another member serves.
func (r *Router) Relays() bool { return r.view.Load().relays() }

// GaveUp reports whether no member has served for two timeouts. They count from the start, from the loss of the leader,
// or from the last time that Route.Elected became true.
func (r *Router) GaveUp() bool { return r.view.Load().gaveUp() }

func (v *view) gaveUp() bool { return clock.Real.Mono() >= v.giveUpAt }

// Count returns the number of connections that wait for a leader, and of those that are relayed to one.
func (r *Router) Count() (waiting, relayed int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.waiting, r.relayed
}

// count adds its arguments to the numbers of waiting and relayed connections.
func (r *Router) count(waiting, relayed int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting += waiting
	r.relayed += relayed
	invariant.Assert(r.waiting >= 0 && r.relayed >= 0, "pipe: a negative number of connections")
}

// admit counts one more waiting connection, unless there are too many.
func (r *Router) admit() bool {
	limit := r.opts.MaxClients()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waiting+r.relayed >= limit {
		return false
	}
	r.waiting++
	return true
}

// enter adds the caller to r.tasks, which Close waits for. It returns false if the router is closed.
func (r *Router) enter() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.view.Load().closed {
		return false
	}
	r.tasks.Add(1)
	return true
}

// StopRelaying is called before Close. Open pipes continue, but a client that would need a new one is disconnected, and
// can try another member. Close could otherwise cut off the replies to its first commands.
func (r *Router) StopRelaying() { r.stopping.Store(true) }

// Close closes all connections that the router owns, and waits for its goroutines. Pipes get a moment to deliver the
// replies that are on their way. Later connections are closed at once.
func (r *Router) Close() {
	r.mu.Lock()
	if old := r.view.Load(); !old.closed {
		r.replace(old, &view{closed: true, giveUpAt: old.giveUpAt})
	}
	r.mu.Unlock()
	stopTimer := clock.AfterFunc(clock.Real, closeTime, r.cancel)
	r.tasks.Wait()
	waiting, relayed := r.Count()
	invariant.Assert(waiting == 0 && relayed == 0, "pipe: a connection outlives its goroutines")
	stopTimer()
	r.cancel()
}
