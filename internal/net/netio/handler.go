package netio

import (
	"errors"
	"runtime"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory"
	"sigrun/internal/sys/offheap"
)

// Handler receives the events of a server's loops. One Loop never calls its methods concurrently, but different loops
// do. They must not block.
type Handler interface {
	// Open announces a new connection, on its loop. It may Write to it and close it.
	Open(c *Conn)
	// Tick hands over all connections of a turn that have input in Conn.In. The handler
	// consumes with Conn.Discard and answers with Loop.Queue or Conn.Write. The slice
	// belongs to the loop and is valid only during the call.
	Tick(l *Loop, ready []*Conn)
	// Backlog is called after the writes of a turn in which c had output, if some
	// of it could not be sent. It may close c; it must not write to it.
	Backlog(c *Conn)
	// Drained is called after Backlog, once all of c's output has been sent.
	Drained(c *Conn)
	// Moved is called on the destination loop after one or more connections have moved there from the loop from.
	Moved(conns []*Conn, from *Loop)
	// Closed reports that c is gone. err is nil after Conn.CloseAfterFlush, io.EOF when
	// the peer closed, else the cause.
	Closed(c *Conn, err error)
	// Cron is called about every Options.CronEvery on each loop that is awake:
	// loop 0 and all that own connections. The loop delivers its pending messages between any two calls.
	Cron(l *Loop)
	// Message delivers what was given to Loop.Post or Conn.Post.
	Message(l *Loop, m any)
}

// Driver selects how sockets are served.
type Driver uint8

const (
	DriverAuto  Driver = iota // epoll where it exists, else net
	DriverEpoll               // event loops over epoll; Linux only
	DriverNet                 // goroutines over net.Conn
)

// Options configure New. Only Handler is required.
type Options struct {
	Handler Handler
	Driver  Driver
	// Loops is the number of loops that serve sockets, by default one per CPU.
	Loops int
	// NetLoops is the number of loops that serve Attach and Serve beside the epoll driver, by
	// default 1. The net driver ignores it, because its Loops serve everything.
	NetLoops int
	// ActiveMax bounds the number of loops among which connections are spread as
	// load demands; by default Loops.
	ActiveMax int
	// Fixed spreads connections over all loops in turn, whatever the load. See Server.SetFixed.
	Fixed bool
	// CronEvery is the period of Handler.Cron, by default 100 ms.
	CronEvery time.Duration
	// Space, if set, lends the blocks that large values are read into; see Conn.Expect. It must
	// outlive the server.
	Space *offheap.Space
	// Limiter, if set, is polled before each read and after each turn. While it enforces a limit, large requests take
	// turns (see package readlimit). While memory is short, paused connections are not read, and see Loop.Crowded.
	Limiter *memory.Limiter
	// PaysForBuffers, if set, reports whether the kernel's buffers of the sockets count against the Limiter's limit;
	// see buffers_linux.go.
	PaysForBuffers func() bool
	// MaxConns, if set, returns how many connections the process has descriptors for. Closed connections whose output
	// still counts against the limit may use some of them.
	MaxConns func() int64
	// Halted, if set, reports whether the handler consumes no input for the moment. The epoll driver then leaves the
	// input in the sockets. Output, messages and Cron go on. All loops call Halted.
	Halted func() bool
	// Clock is clock.Real by default. It paces Cron; it never decides about I/O.
	Clock clock.Clock
	// Handshakes bounds the TLS handshakes that compute at the same time, by default
	// half as many as there are CPUs.
	Handshakes int
	// HandshakeTime is how long a TLS handshake may take, without the time that it waits
	// for its turn to compute; by default 10 s.
	HandshakeTime time.Duration
	// HandshakeFailed, if set, receives the error and both addresses of a failed TLS
	// handshake. It runs on the handshake's goroutine.
	HandshakeFailed func(err error, remote, local string)
	// AcceptFailed, if set, receives accept errors, on the accepting goroutine and at most
	// about ten times a second per listener.
	AcceptFailed func(err error)
}

// Errors that Handler.Closed and this package's functions report.
var (
	ErrServerClosed = errors.New("netio: server closed")
	ErrNoEpoll      = errors.New("netio: this build has no epoll driver")
	ErrStale        = errors.New("netio: the peer is not reading its remaining output")
	ErrUnkept       = errors.New("netio: a reply waits for a write that the disk refuses")
	ErrRevoked      = errors.New("netio: a reply acknowledges a write that a failover may have lost")
	ErrDropped      = errors.New("netio: the connection and its unsent output were revoked")
)

func (o Options) withDefaults() Options {
	if o.Loops <= 0 {
		o.Loops = runtime.GOMAXPROCS(0)
	}
	if o.NetLoops <= 0 {
		o.NetLoops = 1
	}
	if o.ActiveMax <= 0 || o.ActiveMax > o.Loops {
		o.ActiveMax = o.Loops
	}
	if o.CronEvery <= 0 {
		o.CronEvery = 100 * time.Millisecond
	}
	if o.Handshakes <= 0 {
		o.Handshakes = max(1, runtime.GOMAXPROCS(0)/2)
	}
	if o.HandshakeTime <= 0 {
		o.HandshakeTime = 10 * time.Second
	}
	if o.Limiter == nil {
		o.Limiter = &memory.Limiter{}
	}
	if o.MaxConns == nil {
		o.MaxConns = func() int64 { return 0 }
	}
	if o.PaysForBuffers == nil {
		o.PaysForBuffers = func() bool { return false }
	}
	if o.Halted == nil {
		o.Halted = func() bool { return false }
	}
	if o.Clock == nil {
		o.Clock = clock.Real
	}
	if o.Driver == DriverAuto {
		o.Driver = defaultDriver
	}
	return o
}
