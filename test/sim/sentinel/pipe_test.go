package sentinel

import (
	"sigrun/internal/net/resp"
	"sigrun/internal/sentinel/daemon"
	"sigrun/test/sim"
)

// pipe sends values over a connection. One byte stands for each, so they meet its faults.
type pipe struct {
	f      *fleet
	conn   *sim.Conn
	sent   []any // messages that the other end has yet to read
	closed bool
}

func (f *fleet) newPipe(c *sim.Conn, receive func(any), ended func()) *pipe {
	p := &pipe{f: f, conn: c}
	f.pipes[c] = p
	var buf []byte
	c.Ready = func() {
		var err error
		buf, err = c.Read(buf[:0])
		for i := 0; i < len(buf) && !p.closed; i++ {
			other := f.pipes[c.Other()]
			m := other.sent[0]
			other.sent = other.sent[1:]
			receive(m)
		}
		if err != nil && !p.closed {
			p.close()
			ended()
		}
	}
	return p
}

func (p *pipe) send(m any) {
	p.sent = append(p.sent, m)
	p.conn.Write([]byte{0})
}

func (p *pipe) close() {
	p.closed = true
	p.conn.Close()
}

// dial is Host.Dial with a Sentinel's timeout.
func dial(from, to *sim.Host, done func(c *sim.Conn)) {
	answered := false
	answer := func(c *sim.Conn) {
		if !answered {
			answered = true
			done(c)
		} else if c != nil {
			c.Close()
		}
	}
	from.Dial(to, answer)
	from.After(daemon.DialTimeout, func() { answer(nil) })
}

// session runs the commands of one connection in order. A command may hold up the later ones.
type session struct {
	*pipe
	input [][]string
	held  bool
	run   func(command []string)

	queued     [][]string // nil outside MULTI
	aborted    bool       // a command of the transaction was refused
	subscribed bool
}

func (s *session) receive(m any) {
	s.input = append(s.input, m.([]string))
	s.proceed()
}

func (s *session) resume() {
	s.held = false
	s.proceed()
}

func (s *session) proceed() {
	for len(s.input) > 0 && !s.held && !s.closed {
		command := s.input[0]
		s.input = s.input[1:]
		s.run(command)
	}
}

var (
	ok   = resp.Reply{Text: "OK"}
	pong = resp.Reply{Text: "PONG"}
)

func triple(a, b, c string) resp.Reply {
	return resp.Reply{Elems: []resp.Reply{{Text: a}, {Text: b}, {Text: c}}}
}
