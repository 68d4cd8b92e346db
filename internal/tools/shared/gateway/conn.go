package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
)

// ClientName is the name of the console's connections in CLIENT LIST. Sigrun keeps their reads out of its statistics.
const ClientName = "sigrun-console"

// maxReceived is how many bytes the replies to one request may have. Small elements take ten times that in memory.
const maxReceived = 16 << 20

// ErrTooLarge says that the replies to a request have exceeded their limit.
var ErrTooLarge = errors.New("the reply is larger than the console's limit of 16 MB; use sigrun cli")

// Conn is a connection that has logged in.
type Conn struct {
	*client.Conn
	// Touches says that the server has refused CLIENT NO-TOUCH, so that reading a key delays its eviction.
	Touches bool

	socket *meteredSocket
	db     int
	asked  bool // the server has given its final answer to CLIENT NO-TOUCH
}

// meteredSocket fails once it has read its allowance.
type meteredSocket struct {
	net.Conn
	allowance int
}

// Read implements io.Reader.
func (s *meteredSocket) Read(b []byte) (int, error) {
	if s.allowance <= 0 {
		return 0, ErrTooLarge
	}
	n, err := s.Conn.Read(b)
	s.allowance -= n
	return n, err
}

// hello logs in and names the connection. Unlike CLIENT SETNAME it needs no permission, and works during a script.
func hello(e client.Endpoint) []string {
	command := []string{"HELLO", "2"}
	if hasCredentials(e) {
		command = append(command, "AUTH", cmp.Or(e.User, "default"), e.Password)
	}
	return append(command, "SETNAME", ClientName)
}

func hasCredentials(e client.Endpoint) bool { return e.User != "" || e.Password != "" }

func refusesLogin(err error) bool { return IsReply(err, "WRONGPASS", "NOAUTH") }

func newConn(socket net.Conn) *Conn {
	metered := &meteredSocket{Conn: socket}
	return &Conn{Conn: client.NewConn(metered), socket: metered}
}

func dial(ctx context.Context, e client.Endpoint) (*Conn, error) {
	socket, err := e.Dial(ctx)
	if err != nil {
		return nil, err
	}
	c := newConn(socket)
	if err := c.logIn(ctx, e); err != nil {
		return nil, err
	}
	return c, nil
}

// logIn closes the connection if it fails.
func (c *Conn) logIn(ctx context.Context, e client.Endpoint) error {
	err := c.Until(ctx, func() error {
		_, err := c.Do(hello(e)...)
		return err
	})
	if err != nil {
		c.Close()
	}
	return err
}

// recheck finds out whether the credentials are still good, and closes the connection if they are not.
func (c *Conn) recheck(ctx context.Context, e client.Endpoint) error {
	if hasCredentials(e) {
		return c.logIn(ctx, e)
	}
	// Only a new connection shows whether the server wants a password by now. One at maxclients gives no verdict.
	fresh, err := dial(ctx, e)
	if err == nil {
		fresh.Close()
	}
	if refusesLogin(err) {
		c.Close()
		return err
	}
	return nil
}

func (c *Conn) prepare(db int) error {
	if !c.asked {
		r, err := c.Do("CLIENT", "NO-TOUCH", "ON")
		if err != nil && r.Err == nil {
			return err
		}
		c.Touches = Unavailable(err)
		c.asked = err == nil || c.Touches
	}
	if db == c.db {
		return nil
	}
	_, err := c.Do("SELECT", strconv.Itoa(db))
	c.db = db
	return err
}

// Until calls f with a new allowance for replies. If ctx ends first, it closes the connection and returns ctx's error.
func (c *Conn) Until(ctx context.Context, f func() error) error {
	c.socket.allowance = maxReceived
	stop := context.AfterFunc(ctx, c.Close)
	err := f()
	if !stop() {
		return ctx.Err()
	}
	return err
}

// SetAllowance sets how many more bytes of replies the present call of Until may read.
func (c *Conn) SetAllowance(bytes int) { c.socket.allowance = bytes }

// Alive reports whether an idle connection is still open, and closes it otherwise. So no command is sent to a server
// that has restarted, only to leave in doubt whether it has run.
func (c *Conn) Alive() bool {
	_ = c.Socket.SetReadDeadline(clock.Deadline(time.Millisecond))
	_, err := c.In.Peek(1)
	_ = c.Socket.SetReadDeadline(time.Time{})
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return true
	}
	c.Close()
	return false
}

// Stream runs a command that replies with one string of any size. The caller reads it, and then closes the connection.
func (c *Conn) Stream(command []string) (value io.Reader, size int64, err error) {
	if err := c.Send(command); err != nil {
		return nil, 0, err
	}
	line, err := c.In.ReadString('\n')
	if err != nil {
		return nil, 0, err
	}
	rest := strings.TrimSpace(line[1:])
	if line[0] == '-' {
		return nil, 0, client.Error(rest)
	}
	size, err = strconv.ParseInt(rest, 10, 64)
	if line[0] != '$' || err != nil || size < 0 {
		return nil, 0, errors.New("there is no such value")
	}
	c.socket.allowance = math.MaxInt
	return io.LimitReader(c.In, size), size, nil
}

// NeedsPassword reports whether the seed refuses a wrong password for the session's user. A login proves nothing
// otherwise. It returns ErrRevoked if the session's own password is wrong.
func (g *Gateway) NeedsPassword(ctx context.Context) (needs bool, err error) {
	user := cmp.Or(g.seed.User, "default")
	err = g.With(ctx, Target{}, func(c *Conn) error {
		// Asking is better than trying, which leaves a failed login in ACL LOG.
		if r, err := c.Do("ACL", "GETUSER", user); err == nil && !r.Field("flags").Nil {
			needs = !slices.Contains(r.Field("flags").Texts(), "nopass")
			return nil
		}
		_, err := c.Do("AUTH", user, rng.Hex(32))
		needs = IsReply(err, "WRONGPASS")
		if err != nil && !needs {
			return fmt.Errorf("cannot tell whether the user has a password: %w", err)
		}
		return nil
	})
	return needs, err
}
