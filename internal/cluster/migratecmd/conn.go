package migratecmd

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

const (
	// writeSize is the largest socket write in bytes. Each write gets the full timeout.
	writeSize = 64 << 10
	// maxReplySize limits the bytes read for one reply. A target replies only with OK or an error.
	maxReplySize = 16 << 10
	// unknownDB stands for the database of a connection before a successful SELECT.
	unknownDB = -1
)

// The stages at which a connection can fail. The target may have stored keys before that.
var (
	errConnect = errors.New("connecting")
	errWrite   = errors.New("writing")
	errRead    = errors.New("reading")
)

// conn is a connection to a target. MIGRATE's timeout applies to each read and write on it, not to
// the whole command.
type conn struct {
	client.Conn
	input io.LimitedReader // the source of Conn.In; limits the size of a reply

	db              int64  // the selected database
	refusedVersions int    // how many RDB versions the target has refused
	askedAge        bool   // the target has been asked whether it is older than Valkey 9.1
	pads            bool   // it is, and so reads only padded listpacks
	liftedLimits    bool   // LIFTLIMITS has been sent
	stopTimer       func() // cancels the idle timeout
}

func newConn(socket net.Conn) *conn {
	c := &conn{input: io.LimitedReader{R: socket}, db: unknownDB}
	c.Conn = client.Conn{Socket: socket, In: bufio.NewReader(&c.input)}
	return c
}

// write sends commands that are encoded already.
func (c *conn) write(b []byte, timeout time.Duration) error {
	for len(b) > 0 {
		_ = c.Socket.SetWriteDeadline(clock.Deadline(timeout)) // if this fails, so does the write
		n, err := c.Socket.Write(b[:min(len(b), writeSize)])
		if err != nil {
			return fmt.Errorf("%w: %w", errWrite, err)
		}
		b = b[n:]
	}
	return nil
}

// readStatus reads one reply. refusal is nil for a status, and a client.Error for an error reply.
// Any other reply counts as a failure of the connection.
func (c *conn) readStatus(timeout time.Duration) (refusal, err error) {
	_ = c.Socket.SetReadDeadline(clock.Deadline(timeout)) // if this fails, so does the read
	c.input.N = maxReplySize
	reply, err := c.Receive()
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errRead, err)
	case reply.Kind != resp.SimpleString && reply.Kind != resp.Error:
		return nil, fmt.Errorf("%w: a reply of the type %q", errRead, reply.Kind)
	}
	return reply.Err, nil
}

// logInAgain reports whether the target still accepts the credentials with which c has logged in. It
// waits for the reply, because after a failed AUTH c would stay logged in and store the keys that follow.
func (c *conn) logInAgain(r *request) bool {
	if len(r.auth) == 0 {
		return true
	}
	if err := c.write(appendAuth(nil, r.auth), r.timeout); err != nil {
		return false
	}
	refusal, err := c.readStatus(r.timeout)
	return refusal == nil && err == nil
}

func appendAuth(b []byte, args []string) []byte {
	return resp.AppendCommand(b, append([]string{"AUTH"}, args...)...)
}
