package metrics

import (
	"bufio"
	"container/list"
	"errors"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

// The part of HTTP/1.1 that scrapers and probes speak: GET and HEAD without a body,
// one request after the other. It is written here to keep net/http out of the server,
// and out of the programs that embed it.

// Timeouts for a client to send its request, and to read the response.
const (
	questionTime = 90 * time.Second // idle connections included; scrapers come every 15 to 60 s
	answerTime   = 30 * time.Second
)

// The most that is read of a question, and how many may come at once.
const (
	maxQuestion = 16 << 10 // bytes
	maxConns    = 64
)

// question is a request.
type question struct {
	method, path, query string
	close               bool // the connection ends with the answer
}

// answer is a response. A status of 0 is 200.
type answer struct {
	status int
	kind   string // Content-Type; "" for plain text
	body   []byte
}

var reasons = map[int]string{
	200: "OK", 400: "Bad Request", 403: "Forbidden", 404: "Not Found", 405: "Method Not Allowed",
	503: "Service Unavailable",
}

var (
	errLong = errors.New("the request is too long")
	errForm = errors.New("not an HTTP/1 request")
)

// Server answers HTTP requests about a Source.
type Server struct {
	src       Source
	gathering chan struct{} // full while a report is being gathered
	report    []byte        // the last one
	gathered  int64         // when it was, by the clock's Mono
	profiling sync.Mutex    // one profile at a time
	quit      chan struct{}
	wg        sync.WaitGroup

	mu     sync.Mutex
	closed bool
	open   map[io.Closer]bool // listeners and connections
	conns  int
	slow   list.List // of net.Conn by when their question was awaited first, which may be given up for others
}

// NewServer returns a server that listens nowhere yet.
func NewServer(src Source) *Server {
	return &Server{src: src, gathering: make(chan struct{}, 1), quit: make(chan struct{}), open: map[io.Closer]bool{}}
}

// Serve answers the requests that arrive on ln until Close, and then closes ln.
func (s *Server) Serve(ln net.Listener) {
	if !s.enter(ln) {
		return
	}
	s.wg.Go(func() {
		defer s.leave(ln)
		for {
			c, err := ln.Accept()
			var brief net.Error
			switch {
			case err == nil:
				s.welcome(c)
			case errors.As(err, &brief) && brief.Timeout():
			case errors.Is(err, net.ErrClosed):
				return
			default:
				clock.Sleep(100 * time.Millisecond) // out of descriptors, mostly
			}
		}
	})
}

// enter notes what Close must close; after Close it closes it itself.
func (s *Server) enter(c io.Closer) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		_ = c.Close()
		return false
	}
	s.open[c] = true
	return true
}

func (s *Server) leave(c io.Closer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, c)
	_ = c.Close()
}

// Close ends all listeners and connections.
func (s *Server) Close() error {
	s.mu.Lock()
	if !s.closed {
		s.closed = true
		close(s.quit)
	}
	for c := range s.open {
		_ = c.Close()
	}
	s.mu.Unlock()
	s.wg.Wait()
	return nil
}

// welcome serves c. If there are too many connections, it closes the one that has spent longest
// sending its request or reading its response, because a probe must always get through.
func (s *Server) welcome(c net.Conn) {
	s.mu.Lock()
	for s.conns >= maxConns && s.slow.Len() == 0 { // each is about to begin an exchange, or to end
		s.mu.Unlock()
		clock.Sleep(time.Millisecond)
		s.mu.Lock()
	}
	if s.conns >= maxConns {
		_ = s.slow.Remove(s.slow.Front()).(net.Conn).Close() // whose goroutine ends soon
	}
	s.conns++
	s.mu.Unlock()
	gone := func() {
		s.mu.Lock()
		s.conns--
		s.mu.Unlock()
	}
	if !s.enter(c) {
		gone()
		return
	}
	s.wg.Go(func() {
		defer gone()
		defer s.leave(c)
		s.converse(c)
	})
}

// converse answers one question after the other.
func (s *Server) converse(c net.Conn) {
	in := bufio.NewReader(c)
	for s.exchange(c, in) {
	}
}

// exchange answers a question, and reports whether there may be another.
func (s *Server) exchange(c net.Conn, in *bufio.Reader) bool {
	defer s.begin(c)()
	_ = c.SetDeadline(clock.Deadline(questionTime))
	q, err := ask(in)
	if errors.Is(err, errForm) || errors.Is(err, errLong) {
		_, _ = c.Write(encode(&question{close: true}, answer{status: 400, body: []byte(err.Error() + "\n")}))
	}
	if err != nil {
		return false
	}
	a := s.answer(&q)
	_ = c.SetDeadline(clock.Deadline(answerTime))
	_, err = c.Write(encode(&q, a))
	return err == nil && !q.close
}

// begin notes that c may be given up for others until end is called.
func (s *Server) begin(c net.Conn) (end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.slow.PushBack(c)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.slow.Remove(at) // unless welcome has
	}
}

// ask reads a request up to the empty line that ends it.
func ask(in *bufio.Reader) (q question, err error) {
	left := maxQuestion
	first, err := line(in, &left)
	if err != nil {
		return q, err
	}
	words := strings.Split(first, " ")
	if len(words) != 3 || !strings.HasPrefix(words[2], "HTTP/1.") {
		return q, errForm
	}
	q.method = words[0]
	q.path, q.query, _ = strings.Cut(words[1], "?")
	q.close = words[2] == "HTTP/1.0"
	for {
		text, err := line(in, &left)
		if err != nil || text == "" {
			return q, err
		}
		name, value, _ := strings.Cut(text, ":")
		value = strings.TrimSpace(value)
		switch {
		case strings.EqualFold(name, "connection"):
			q.close = q.close || strings.EqualFold(value, "close")
		case strings.EqualFold(name, "content-length") && value != "0", strings.EqualFold(name, "transfer-encoding"):
			return q, errForm // nothing here has a body
		}
	}
}

// line reads a line of at most left bytes, and takes them off.
func line(in *bufio.Reader, left *int) (string, error) {
	var b []byte
	for {
		part, err := in.ReadSlice('\n')
		*left -= len(part)
		if *left <= 0 {
			return "", errLong
		}
		b = append(b, part...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return strings.TrimRight(string(b), "\r\n"), err
		}
	}
}

// encode is an answer as bytes; to HEAD without its body.
func encode(q *question, a answer) []byte {
	if a.status == 0 {
		a.status = 200
	}
	if a.kind == "" {
		a.kind = "text/plain; charset=utf-8"
	}
	b := append([]byte("HTTP/1.1 "), strconv.Itoa(a.status)+" "+reasons[a.status]+"\r\nContent-Type: "+a.kind...)
	b = append(b,
		"\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nContent-Length: "+strconv.Itoa(len(a.body))+
			"\r\n"...)
	if q.close {
		b = append(b, "Connection: close\r\n"...)
	}
	b = append(b, "\r\n"...)
	if q.method != "HEAD" {
		b = append(b, a.body...)
	}
	return b
}
