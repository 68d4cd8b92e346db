//go:build !linux || portable

package loadgen

import (
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
)

// timerSlack is how late a sleep usually ends, at most.
const timerSlack = 2 * time.Millisecond

func yield() { runtime.Gosched() }

// poller moves the bytes of one thread's sockets with two goroutines for each.
type poller struct {
	receive func(*conn, []byte) error
	sockets map[*socket]bool
	inputs  chan input
	timer   *time.Timer
}

type input struct {
	from  *socket
	bytes []byte
	err   error
}

type socket struct {
	conn   net.Conn
	owner  *conn
	wake   event.Wakeup // tells the writer that there is output
	closed chan struct{}

	mu     sync.Mutex
	output []byte
}

func newPoller(receive func(*conn, []byte) error) (*poller, error) {
	return &poller{
		receive: receive,
		sockets: map[*socket]bool{},
		inputs:  make(chan input),
		timer:   clock.NewTimer(0),
	}, nil
}

func (p *poller) add(opened net.Conn, owner *conn) (*socket, error) {
	s := &socket{conn: opened, owner: owner, wake: event.NewWakeup(), closed: make(chan struct{})}
	p.sockets[s] = true
	go s.read(p.inputs)
	go s.write()
	return s, nil
}

func (p *poller) remove(s *socket) {
	delete(p.sockets, s)
	close(s.closed)
	close(s.wake)
	s.conn.Close()
}

func (p *poller) close() {
	for s := range p.sockets {
		p.remove(s)
	}
}

// send never blocks. It copies b.
func (p *poller) send(s *socket, b []byte) error {
	s.mu.Lock()
	s.output = append(s.output, b...)
	s.mu.Unlock()
	s.wake.Raise()
	return nil
}

// poll serves a socket if one is ready within the timeout, and returns 1 or 0.
func (p *poller) poll(timeout time.Duration) (int, error) {
	p.timer.Reset(timeout)
	select {
	case <-p.timer.C:
		return 0, nil
	case in := <-p.inputs:
		switch {
		case !p.sockets[in.from]:
			return 0, nil
		case errors.Is(in.err, io.EOF):
			return 0, ErrClosed
		case in.err != nil:
			return 0, in.err
		}
		return 1, p.receive(in.from.owner, in.bytes)
	}
}

func (s *socket) unsent() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.output)
}

// read fills two buffers in turns: when the thread takes one, it is done with the other.
func (s *socket) read(inputs chan<- input) {
	var buffers [2][16 << 10]byte
	for i := 0; ; i ^= 1 {
		n, err := s.conn.Read(buffers[i][:])
		select {
		case inputs <- input{s, buffers[i][:n], err}:
		case <-s.closed:
			return
		}
	}
}

func (s *socket) write() {
	var b []byte
	for range s.wake {
		s.mu.Lock()
		b, s.output = s.output, b[:0]
		s.mu.Unlock()
		if _, err := s.conn.Write(b); err != nil {
			return // the read goroutine reports the failure
		}
	}
}
