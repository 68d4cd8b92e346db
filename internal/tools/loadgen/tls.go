package loadgen

import (
	"crypto/tls"
	"io"
	"net"
	"os"
)

// maxRecord is the most plain text that a TLS record holds.
const maxRecord = 16 << 10

// Secure does a client's TLS handshake on socket, and closes it if that fails. The result is an
// ordinary connection until a generator takes it over. From then on TLS works on buffers, and
// the generator moves the encrypted bytes as it moves plain ones.
func Secure(socket net.Conn, config *tls.Config) (net.Conn, error) {
	c := &secureConn{wire: wire{Conn: socket}}
	c.Conn = tls.Client(&c.wire, config)
	if err := c.Handshake(); err != nil {
		socket.Close()
		return nil, err
	}
	return c, nil
}

// secureConn is a TLS connection whose records can be taken from and given to buffers.
type secureConn struct {
	*tls.Conn
	wire wire
}

// detach switches to buffers and returns the socket.
func (c *secureConn) detach() net.Conn {
	c.wire.detached = true
	return c.wire.Conn
}

// encrypt returns the records for plain. They last until the next use of c.
func (c *secureConn) encrypt(plain []byte) ([]byte, error) {
	_, err := c.Write(plain)
	records := c.wire.output
	c.wire.output = records[:0]
	return records, err
}

// decrypt gives the text of all complete records to counter.
func (c *secureConn) decrypt(records, scratch []byte, counter *Counter) error {
	c.wire.input = records
	for {
		n, err := c.Read(scratch)
		if err := counter.Add(scratch[:n]); err != nil {
			return err
		}
		switch err {
		case nil:
		case errDrained:
			return nil
		case io.EOF:
			return ErrClosed
		default:
			return err
		}
	}
}

// errDrained is an error after which crypto/tls can go on reading.
var errDrained = os.ErrDeadlineExceeded

// wire is the net.Conn underneath crypto/tls. Once detached, it reads and writes buffers instead of the socket.
type wire struct {
	net.Conn
	detached      bool
	input, output []byte
}

func (w *wire) Read(b []byte) (int, error) {
	if !w.detached {
		return w.Conn.Read(b)
	}
	if len(w.input) == 0 {
		return 0, errDrained
	}
	n := copy(b, w.input)
	w.input = w.input[n:]
	return n, nil
}

func (w *wire) Write(b []byte) (int, error) {
	if !w.detached {
		return w.Conn.Write(b)
	}
	w.output = append(w.output, b...)
	return len(b), nil
}
