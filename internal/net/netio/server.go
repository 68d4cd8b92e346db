package netio

import (
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/net/netio/outq"
	"sigrun/internal/sys/bigbuf"
)

// Server owns loops and listeners.
type Server struct {
	handler Handler
	mover   Mover // nil if the handler has no say in moves
	opts    Options

	loops    []*Loop // first the ones that serve sockets, then those of Attach and Serve
	sockets  int     // how many serve sockets
	epolls   []*epollLoop
	nets     []*netLoop
	lastID   atomic.Uint64
	lastLoop atomic.Uint32 // the last connection's loop, in turn
	conns    atomic.Int64
	released atomic.Uint64 // all barriers up to here
	readable atomic.Uint64 // barriers up to here for output that promises nothing
	lease    Lease
	active   atomic.Int32 // loops that new connections may go to: the first ones
	maximum  atomic.Int32 // bound of active
	fixed    atomic.Bool  // active follows maximum, not the load
	cronNs   atomic.Int64
	shakes   handshakes

	mu        sync.Mutex // guards what follows
	listeners []*Listener
	started   bool
	closed    bool
	done      chan struct{} // closed with the server
	wg        sync.WaitGroup
}

// New makes a server with its loops; nothing runs before Start.
func New(o Options) (*Server, error) {
	o = o.withDefaults()
	if o.Handler == nil {
		return nil, errors.New("netio: Options.Handler is required")
	}
	s := &Server{handler: o.Handler, opts: o, sockets: o.Loops, done: make(chan struct{})}
	s.shakes.turns = turnstile{clk: o.Clock, free: o.Handshakes}
	s.lease.until.Store(NoLease)
	s.mover, _ = o.Handler.(Mover)
	s.cronNs.Store(int64(o.CronEvery))
	s.maximum.Store(int32(o.ActiveMax))
	s.fixed.Store(o.Fixed)
	s.active.Store(1)
	if o.Fixed || o.Driver == DriverNet {
		s.active.Store(int32(o.ActiveMax))
	}
	virtual := o.Loops
	if o.Driver == DriverEpoll {
		virtual = o.NetLoops
		if err := s.addEpollLoops(o.Loops); err != nil {
			return nil, err
		}
	}
	for range virtual {
		l := newLoop(s, len(s.loops))
		s.nets = append(s.nets, newNetLoop(l))
		s.loops = append(s.loops, l)
	}
	return s, nil
}

// Loops returns all loops; their Index is their place in it. The slice is the
// server's and never changes.
func (s *Server) Loops() []*Loop { return s.loops }

// Active is the number of loops among which sockets are spread now.
func (s *Server) Active() int { return int(s.active.Load()) }

// SetActiveMax bounds the number of loops among which sockets are spread from now on, and
// reports whether there are as many.
func (s *Server) SetActiveMax(n int) bool {
	s.maximum.Store(int32(max(1, min(n, s.sockets))))
	return n <= s.sockets
}

// SetFixed changes Options.Fixed while the server runs. The loops come into use one by one,
// a tenth of a second apart.
func (s *Server) SetFixed(fixed bool) { s.fixed.Store(fixed) }

// SetCronEvery changes the period of Handler.Cron.
func (s *Server) SetCronEvery(d time.Duration) {
	s.cronNs.Store(int64(max(d, time.Millisecond)))
}

// NumConns is the number of open connections.
func (s *Server) NumConns() int { return int(s.conns.Load()) }

// Released is the position up to which barriers have been released.
func (s *Server) Released() uint64 { return s.released.Load() }

// Release lets go of all output held by barriers up to n. Any goroutine may call it;
// a smaller n than before changes nothing.
func (s *Server) Release(n uint64) { s.raise(&s.released, n) }

// ReleaseReads is Release for the output of connections that have not called
// Promise in the turn that it comes from. It means that Release may never come: a connection
// whose promise still waits a second later is closed with ErrUnkept.
func (s *Server) ReleaseReads(n uint64) { s.raise(&s.readable, n) }

func (s *Server) passed() outq.Passed {
	return outq.Passed{All: s.released.Load(), Reads: s.readable.Load()}
}

// passedFor returns which output of c may leave now. It reads the clock anew for each connection,
// because the process may have been frozen since the last one.
func (s *Server) passedFor(c *Conn) outq.Passed {
	p := s.passed()
	if c.owesPromise() {
		lapsed := s.lease.until.Load() != NoLease && !s.lease.Holds(s.opts.Clock.Mono())
		p.NoPromises = lapsed || c.revoked()
	}
	return p
}

// SetLease lets promises leave until a time on the clock's Mono, or always for NoLease. After that
// time they wait for a renewal. The promises of an earlier term never leave: their connections
// close with ErrRevoked.
//
// SetLease reports whether it has renewed a lease that had run out. One goroutine at a time may
// call it.
func (s *Server) SetLease(term uint32, until int64) (resumed bool) {
	s.lease.term.Store(term) // first, so that no promise of the old term can use the new time
	before := s.lease.until.Swap(until)
	now := s.opts.Clock.Mono()
	resumed = before <= now && now < until
	if resumed {
		s.wakeHeld()
	}
	return resumed
}

// raise moves position at up to n and has loops look for what may leave now.
func (s *Server) raise(at *atomic.Uint64, n uint64) {
	for {
		old := at.Load()
		if old >= n {
			return
		}
		if at.CompareAndSwap(old, n) {
			break
		}
	}
	s.wakeHeld()
}

func (s *Server) wakeHeld() {
	for _, l := range s.loops {
		if l.counts.held.Load() {
			l.postCall((*Loop).unhold)
		}
	}
}

// Start runs the loops.
func (s *Server) Start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.started || s.closed {
		return
	}
	s.started = true
	for _, e := range s.epolls {
		s.wg.Go(e.run)
	}
	for _, n := range s.nets {
		s.wg.Go(n.run)
	}
	for _, ln := range s.listeners {
		ln.begin()
	}
}

// Close stops listening, closes every connection with ErrServerClosed, and returns
// when all goroutines of the server have ended. No handler may call it.
func (s *Server) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	started := s.started
	s.mu.Unlock()

	close(s.done)
	s.StopListening()
	s.shakes.end()
	for _, l := range s.loops {
		l.postCall(func(l *Loop) { l.stopped = true })
	}
	if !started {
		for _, e := range s.epolls {
			e.release()
		}
	}
	s.wg.Wait()
	// Connections that were on their way to a loop when it ended close now; what
	// else is left is dropped.
	for _, l := range s.loops {
		for n := l.inbox.shut(); n != nil; n = n.recycle() {
			if n.call != nil {
				n.call(l)
			}
		}
		l.turn()
		l.arena.Close(l.Out)
		l.Out = nil
	}
	bigbuf.Trim()
	bigbuf.Trim()
	return nil
}

// StopListening closes all listeners: nobody can connect any more when it returns.
// Connections stay.
func (s *Server) StopListening() {
	s.mu.Lock()
	listeners := s.listeners
	s.listeners = nil
	s.mu.Unlock()
	for _, ln := range listeners {
		ln.stop()
	}
}

// errIfClosed must be called with mu held.
func (s *Server) errIfClosed() error {
	if s.closed {
		return ErrServerClosed
	}
	return nil
}

// newConn makes a connection that is not on a loop yet.
func (s *Server) newConn(ln *Listener, fd int) *Conn {
	s.conns.Add(1)
	return &Conn{ID: s.NewID(), lst: ln, fd: int32(fd), slot: -1, first: -1}
}

// choose picks the loop for a new connection: round robin if fixed, else the one with the fewest connections.
func choose(loops []*Loop, turn *atomic.Uint32, fixed bool) *Loop {
	if fixed {
		return loops[int(turn.Add(1)-1)%len(loops)]
	}
	return slices.MinFunc(loops, func(a, b *Loop) int { return a.NumConns() - b.NumConns() })
}

// chooseActive returns the loop that gets the next socket.
func (s *Server) chooseActive() *Loop {
	return choose(s.loops[:s.active.Load()], &s.lastLoop, s.fixed.Load())
}

// Attach serves nc, of any kind, on one of the loops for net.Conn. The server owns
// nc from now on.
func (s *Server) Attach(nc net.Conn) error {
	return s.attach(nc, nil)
}

// Serve accepts connections from ln in the background until ln or the server is
// closed. The server owns ln from now on.
func (s *Server) Serve(ln net.Listener) (*Listener, error) {
	lst := &Listener{srv: s, network: "net", addr: ln.Addr().String(), fd: -1, ln: ln}
	return lst, s.addListener(lst)
}

// acceptFailed reports why connections cannot be accepted.
func (s *Server) acceptFailed(err error) {
	if f := s.opts.AcceptFailed; f != nil {
		f(err)
	}
}

// NewID returns a connection ID that was never used. Any goroutine may call it.
func (s *Server) NewID() uint64 { return s.lastID.Add(1) }
