package client

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"

	"sigrun/internal/net/resp"
)

// Conn is one connection to a server. One goroutine may send while another receives. After any
// error but an [Error], the connection is useless.
type Conn struct {
	Socket net.Conn      // for deadlines, and for writing raw bytes
	In     *bufio.Reader // buffers Socket; use for all reads
}

// NewConn takes over an open socket.
func NewConn(socket net.Conn) *Conn { return &Conn{socket, bufio.NewReaderSize(socket, 64<<10)} }

// Connect dials and logs in. ctx only limits these steps.
func (e Endpoint) Connect(ctx context.Context) (*Conn, error) {
	socket, err := e.Dial(ctx)
	if err != nil {
		return nil, err
	}
	c := NewConn(socket)
	defer context.AfterFunc(ctx, c.Close)()
	for _, command := range e.Login() {
		if _, err := c.Do(command...); err != nil {
			c.Close()
			return nil, fmt.Errorf("%s failed: %w", command[0], err)
		}
	}
	return c, nil
}

// Close closes the connection. Any goroutine may call it, to end a wait.
func (c *Conn) Close() { c.Socket.Close() }

// Send writes the commands and does not wait for replies.
func (c *Conn) Send(commands ...[]string) error {
	var request []byte
	for _, command := range commands {
		request = resp.AppendCommand(request, command...)
	}
	_, err := c.Socket.Write(request)
	return err
}

// Receive returns the next reply or push. An error reply is no error here: see [Reply.Err].
func (c *Conn) Receive() (Reply, error) { return ReadReply(c.In) }

// Do runs a command. It returns an error reply both as the reply and as an [Error].
func (c *Conn) Do(command ...string) (Reply, error) {
	if err := c.Send(command); err != nil {
		return Reply{}, err
	}
	r, err := c.answer()
	return r, cmp.Or(err, r.Err)
}

// Pipeline sends the commands together and returns one reply for each. An error means that the
// connection failed; any of the commands may have run.
func (c *Conn) Pipeline(commands ...[]string) (replies []Reply, err error) {
	// A server may stop reading until we take its replies.
	sent := make(chan error, 1)
	go func() { sent <- c.Send(commands...) }()
	replies = make([]Reply, len(commands))
	for i := range replies {
		if replies[i], err = c.answer(); err != nil {
			c.Close()
			break
		}
	}
	if err = cmp.Or(err, <-sent); err != nil {
		return nil, err
	}
	return replies, nil
}

// answer returns the next reply that is not a push.
func (c *Conn) answer() (Reply, error) {
	for {
		if r, err := c.Receive(); err != nil || r.Kind != resp.Push {
			return r, err
		}
	}
}
