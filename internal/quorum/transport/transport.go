package transport

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/net/peer"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
)

// closeTime is how long Close tries to deliver what is queued.
const closeTime = 250 * time.Millisecond

// Handler receives incoming messages, probes, snapshots and pipes. Its methods are called concurrently. They may block,
// but Transport.Close waits for them.
type Handler interface {
	// Receive gets all messages that have arrived on one connection, on the goroutine that reads it. The slice is
	// valid only during the call. The messages belong to the callee. If it reports that one of them was meant for
	// another member, the connection closes.
	Receive(batch []quorum.Message) (misdirected bool)
	// Unreachable reports that messages to an address may be lost: the connection broke or could not be made, or the
	// queue overflowed. It runs on a goroutine of its own, and one call may stand for several losses.
	Unreachable(to quorum.Addr)
	// Hello returns the answer to a probe.
	Hello() quorum.Hello
	// ReceiveSnapshot receives a file of size bytes. It may refuse without calling open, and then the file is not sent.
	// The reader is valid only during the call, and fails if the file ends early. The sender gets the error's text.
	ReceiveSnapshot(t quorum.Transfer, size int64, open func() io.Reader) error
	// Pipe takes over a connection from DialPipe, of which exactly the prefix has been read. The peer is
	// unauthenticated until the callee completes the server-side TLS handshake with config, so the callee must limit
	// pending handshakes.
	Pipe(nc net.Conn, config *tls.Config)
}

// Options configure New. All but Dialer are required.
type Options struct {
	Handler Handler
	// Credentials is called for each new connection. Open connections outlive a change; see Transport.Reconnect.
	Credentials func() Credentials
	// Dialer makes the TCP connections. Its TLS, ConnectTimeout and ResetOnClose are ignored.
	Dialer peer.Dialer
	// Timeout is the setting quorum-timeout.
	Timeout time.Duration
	// Logf must be rate-limited, because unauthenticated peers can trigger log lines.
	Logf logs.Func
}

// Transport is one member's end of all links. It is safe for concurrent use.
type Transport struct {
	opts            Options
	keys            keyring
	unauthenticated peer.Pending // accepted connections that have yet to authenticate

	// Tests replace these.
	dialSocket func(peer.Dialer, context.Context, string) (net.Conn, error)
	closeTime  time.Duration

	closing chan struct{}   // closed when Close begins
	ctx     context.Context // ends when Close stops trying to deliver, which closes all sockets
	cancel  context.CancelFunc
	writers sync.WaitGroup // the goroutines of the outboxes
	others  sync.WaitGroup

	mu         sync.Mutex // acquired before outbox.mu
	closed     bool
	epoch      context.Context
	endEpoch   context.CancelFunc
	listeners  []net.Listener
	outboxes   map[destination]*outbox
	lastSeen   map[quorum.Addr]string // the ip:port to which each address last resolved
	lastCaller map[quorum.Addr]string // each member's last source IP, with its quorum port
	unflushed  []*outbox
	losses     map[quorum.Addr]bool // addresses not yet reported to Handler.Unreachable
	lossNoted  event.Wakeup
}

// New returns a Transport without connections. The caller must close it.
func New(o Options) *Transport {
	t := &Transport{
		opts:            o,
		unauthenticated: peer.Pending{Limit: peer.MaxUnidentified, Timeout: 2 * o.Timeout},
		dialSocket:      peer.Dialer.Dial,
		closeTime:       closeTime,
		closing:         make(chan struct{}),
		outboxes:        map[destination]*outbox{},
		lastSeen:        map[quorum.Addr]string{},
		lastCaller:      map[quorum.Addr]string{},
		losses:          map[quorum.Addr]bool{},
		lossNoted:       event.NewWakeup(),
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.epoch, t.endEpoch = context.WithCancel(t.ctx)
	t.others.Go(t.reportLosses)
	return t
}

// Send queues m, which nobody may change afterwards. It never blocks. A call of Flush must follow.
func (t *Transport) Send(to quorum.Addr, m quorum.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	o := t.outboxFor(destination{to, m.Bulk()})
	if !o.add(m) {
		t.noteLoss(to)
	}
	if !o.unflushed {
		o.unflushed = true
		t.unflushed = append(t.unflushed, o)
	}
}

// Flush sends what Send has queued. It never blocks. It writes small batches itself, which saves waking a goroutine.
func (t *Transport) Flush() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, o := range t.unflushed {
		o.unflushed = false
		o.flush()
	}
	clear(t.unflushed)
	t.unflushed = t.unflushed[:0]
}

// Reconnect closes the outgoing message connections, and all accepted connections except pipes. Call it after the
// credentials change: a mistake then shows at once, and peers with only the old credentials are locked out. It never
// blocks.
func (t *Transport) Reconnect() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.endEpoch()
	t.epoch, t.endEpoch = context.WithCancel(t.ctx)
}

// presentEpoch returns a context that ends with the next Reconnect, or with t.ctx.
func (t *Transport) presentEpoch() context.Context {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.epoch
}

// Close stops listening, tries briefly to deliver what is queued, and closes all connections but pipes. It waits for
// its goroutines, and so for running calls of the Handler.
func (t *Transport) Close() {
	t.beginClosing()
	stopTimer := clock.AfterFunc(clock.Real, t.closeTime, t.cancel)
	t.writers.Wait()
	stopTimer()
	t.cancel()
	t.others.Wait()
}

func (t *Transport) beginClosing() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	t.closed = true
	close(t.closing)
	for _, ln := range t.listeners {
		_ = ln.Close() // an error changes nothing now
	}
}

// outboxFor returns the outbox of d, which it starts if there is none. The caller holds mu.
func (t *Transport) outboxFor(d destination) *outbox {
	o := t.outboxes[d]
	if o == nil {
		o = &outbox{t: t, destination: d, wake: event.NewWakeup()}
		t.outboxes[d] = o
		t.writers.Go(o.run)
	}
	return o
}

// retire forgets o if it is empty, and reports whether it was.
func (t *Transport) retire(o *outbox) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !o.empty() {
		return false
	}
	delete(t.outboxes, o.destination)
	return true
}

// lose drops the messages queued in o, and schedules a call of Handler.Unreachable.
func (t *Transport) lose(o *outbox) {
	t.mu.Lock()
	defer t.mu.Unlock()
	o.take(nil)
	t.noteLoss(o.addr)
}

// noteLoss schedules a call of Handler.Unreachable for an address. The caller holds mu.
func (t *Transport) noteLoss(to quorum.Addr) {
	if !t.closed {
		t.losses[to] = true
		t.lossNoted.Raise()
	}
}

func (t *Transport) reportLosses() {
	for t.lossNoted.Wait(t.ctx) {
		t.mu.Lock()
		losses := t.losses
		t.losses = map[quorum.Addr]bool{}
		t.mu.Unlock()
		for to := range losses {
			t.opts.Handler.Unreachable(to)
		}
	}
}

// closeWith closes nc when ctx ends, or when the result is called.
func closeWith(ctx context.Context, nc net.Conn) (closeNow func()) {
	closeSocket := func() { _ = nc.Close() } // an error changes nothing now
	stop := context.AfterFunc(ctx, closeSocket)
	return func() {
		stop()
		closeSocket()
	}
}

// closeWrite ends the sending side of a TCP connection.
func closeWrite(nc net.Conn) {
	if tcp, ok := nc.(*net.TCPConn); ok {
		_ = tcp.CloseWrite() // the next read reports a broken connection
	}
}
