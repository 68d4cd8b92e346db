package netio

import (
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio/handshake"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/sockets"
)

// Server owns loops and listeners.
type Server struct {
	// Unattended has the sockets that hold memory, and are no connection of a loop.
	Unattended Unattended
	unix       unixOutput

	handler Handler
	opts    Options

	planning atomic.Int32 // calls of resize that have not posted their moves yet

	loops    []*Loop // the loops for sockets, then the loops for Attach and Serve
	epolls   []*epollLoop
	nets     []*netLoop
	lastID   atomic.Uint64
	lastLoop atomic.Uint32 // round-robin counter for assigning new connections
	conns    atomic.Int64
	barriers barriers
	active   atomic.Int32 // new connections go to loops[:active]
	maximum  atomic.Int32 // upper limit of active
	fixed    atomic.Bool  // active follows maximum, not the load
	cronNs   atomic.Int64
	wakeAt   clock.Atomic[clock.Mono] // when KeepAwake next wakes a loop
	shakes   *handshake.Limiter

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
	s := &Server{handler: o.Handler, opts: o, done: make(chan struct{})}
	s.Unattended.srv, s.unix.srv = s, s
	s.shakes = handshake.NewLimiter(o.Clock, o.Handshakes)
	s.barriers.clk = o.Clock
	s.barriers.lease.until.Store(NoLease)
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

// SetActiveMax limits the number of loops that serve sockets to n, and reports whether the server has at least n such
// loops.
func (s *Server) SetActiveMax(n int) bool {
	s.maximum.Store(int32(max(1, min(n, s.opts.Loops))))
	return n <= s.opts.Loops
}

// SetFixed changes Options.Fixed while the server runs. It takes effect with the next sample of the load.
func (s *Server) SetFixed(fixed bool) { s.fixed.Store(fixed) }

// SetCronEvery changes the period of Handler.Cron.
func (s *Server) SetCronEvery(d time.Duration) {
	s.cronNs.Store(int64(max(d, time.Millisecond)))
}

// keepAwakeEvery is how often KeepAwake wakes a loop. A loop keeps its processor for twice as long.
const keepAwakeEvery = 50 * time.Millisecond

// KeepAwake is for steady work outside of the loops that often waits. It has a loop keep its Go processor as if
// requests were arriving, so that Go's monitor thread does not start polling anew after each wait; see sleeper. Any
// goroutine may call it, however often.
func (s *Server) KeepAwake() {
	if now := s.opts.Clock.Mono(); now >= s.wakeAt.Load() {
		s.wakeAt.Store(now.Add(keepAwakeEvery))
		s.loops[0].postCall(func(*Loop) {})
	}
}

// NumConns is the number of open connections.
func (s *Server) NumConns() int { return int(s.conns.Load()) }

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
	s.shakes.Close(ErrServerClosed)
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
	s.Unattended.tidy()
	s.unix.measure()
	bigbuf.Purge()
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

// StopListeningOn closes the listeners with the given tag. Their connections stay open.
func (s *Server) StopListeningOn(tag int) {
	s.mu.Lock()
	listeners := slices.Clone(s.listeners)
	s.mu.Unlock()
	for _, ln := range listeners {
		if ln.Tag() == tag {
			_ = ln.Close() // fails only if already closed
		}
	}
}

// addTasks makes Close wait for that many more calls of wg.Done. It fails unless the server runs.
func (s *Server) addTasks(tasks int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return ErrServerClosed
	case !s.started:
		return errors.New("netio: the server has not been started")
	}
	s.wg.Add(tasks)
	return nil
}

func (s *Server) isClosing() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// newConn makes a connection that is not on a loop yet.
func (s *Server) newConn(p peer, fd int) *Conn {
	s.conns.Add(1)
	return &Conn{ID: s.NewID(), peer: p, fd: int32(fd), slot: -1, first: -1}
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
	return s.attach(nc, peerOf(nil, remoteOf(nc), nil))
}

// Serve accepts connections from ln in the background until ln or the server is
// closed. The server owns ln from now on.
func (s *Server) Serve(ln net.Listener) (*Listener, error) {
	lst := &Listener{srv: s, sock: &sockets.Listener{Network: "net", Addr: ln.Addr().String(), Net: ln}}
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
