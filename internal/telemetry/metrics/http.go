package metrics

import (
	"cmp"
	"net"
	"net/http"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/net/peer"
)

// The port needs no login, so everything that a client can take is limited.
const (
	requestTime  = 90 * time.Second // also for an idle connection; scrapers come every 15 to 60 s
	responseTime = 30 * time.Second
	maxHeader    = 12 << 10 // bytes; net/http allows 4 KB more
	maxConns     = 64
)

// Server answers HTTP requests about a Source.
type Server struct {
	src       Source
	gathering chan struct{} // full while a report is being gathered
	report    []byte        // the last report, cached
	gathered  clock.Mono    // when report was gathered
	profiling sync.Mutex    // one profile at a time

	http     http.Server
	quit     chan struct{}
	quitOnce sync.Once
	running  sync.WaitGroup // listeners and connections

	mu    sync.Mutex
	conns []net.Conn // in the order in which they connected or got their last response
}

// NewServer returns a server that listens nowhere yet.
func NewServer(src Source) *Server {
	s := &Server{src: src, gathering: make(chan struct{}, 1), quit: make(chan struct{})}
	s.http = http.Server{
		Handler:        http.HandlerFunc(s.respond),
		ReadTimeout:    requestTime,
		MaxHeaderBytes: maxHeader,
		ConnState:      s.track,

		DisableGeneralOptionsHandler: true,
	}
	return s
}

// Serve answers the requests that arrive on ln until Close, and then closes ln. It does not wait.
func (s *Server) Serve(ln net.Listener) {
	s.running.Go(func() { _ = s.http.Serve(retryingListener{ln}) })
}

// retryingListener fails only once it is closed. net/http would stop listening for good after an error such as ENOBUFS.
type retryingListener struct{ net.Listener }

func (ln retryingListener) Accept() (net.Conn, error) {
	return peer.Accept(ln.Listener, func(error) {})
}

// Close ends all listeners and connections, and waits until no request uses the Source.
func (s *Server) Close() error {
	s.quitOnce.Do(func() { close(s.quit) })
	err := s.http.Close()
	s.running.Wait()
	return err
}

// track keeps the connections within maxConns. A probe must always get through, so it never refuses a new one. It
// closes the one that has gone longest without a complete response.
func (s *Server) track(c net.Conn, state http.ConnState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isThis := func(other net.Conn) bool { return other == c }
	switch state {
	case http.StateNew:
		s.running.Add(1)
		s.conns = append(s.conns, c)
	case http.StateIdle:
		s.conns = append(slices.DeleteFunc(s.conns, isThis), c)
	case http.StateClosed:
		s.conns = slices.DeleteFunc(s.conns, isThis)
		s.running.Done()
	}
	if len(s.conns) > maxConns {
		_ = s.conns[0].Close()
		s.conns = slices.Delete(s.conns, 0, 1)
	}
}

// answer is a response.
type answer struct {
	status int    // 0 for 200
	kind   string // Content-Type; "" for plain text
	body   []byte
}

func (s *Server) respond(w http.ResponseWriter, r *http.Request) {
	defer crashOnPanic()
	conn, header := http.NewResponseController(w), w.Header()
	var a answer
	switch {
	case r.ContentLength != 0:
		_ = conn.SetReadDeadline(clock.Deadline(0)) // net/http would wait for the body, only to discard it
		header.Set("Connection", "close")
		a = say(400, "a request must not have a body")
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		header.Set("Connection", "close")
		a = say(405, "only GET and HEAD are supported")
	default:
		a = s.answer(r.URL)
	}
	_ = conn.SetWriteDeadline(clock.Deadline(responseTime)) // only now, because a profile may take minutes
	header.Set("Content-Type", cmp.Or(a.kind, "text/plain; charset=utf-8"))
	header.Set("Content-Length", strconv.Itoa(len(a.body)))
	header.Set("Cache-Control", "no-store")
	header.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(cmp.Or(a.status, http.StatusOK))
	_, _ = w.Write(a.body)
}

// crashOnPanic ends the process after a panic, which net/http would recover from. A Source that has panicked may still
// hold the worker locks of all loops, and the server would hang while its probes succeed.
func crashOnPanic() {
	if p := recover(); p != nil {
		go invariant.Failf("%v\n%s", p, debug.Stack())
	}
}
