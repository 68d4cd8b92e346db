package remote

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
)

// The names of connections in CLIENT LIST.
const (
	ToolPrefix  = "sigrun-" // begins the names that Sigrun's tools use
	DefaultName = ToolPrefix + "migrate"
)

// Config says how to talk to a server.
type Config struct {
	client.Endpoint
	Timeout time.Duration // how long the server may stay silent; 0 leaves that to the contexts
	Name    string        // for CLIENT LIST; "" means DefaultName
	// Verbatim is for a connection that stands for a person. It leaves error replies as the server has sent them, and
	// does not ask for the server's time, which would leave refusals in ACL LOG.
	Verbatim bool
}

// To returns a connection to another server, in database 0.
func (c Config) To(e client.Endpoint) *Conn {
	c.Endpoint = e
	return &Conn{Config: c}
}

// Conn is a connection to a server. It connects on first use, and again on the first use
// after a failure. It is not safe for concurrent use.
type Conn struct {
	Config
	MaxReplies int // how many bytes one call may receive; 0 for no limit
	// Dialer, unless nil, takes the place of Endpoint.Dial.
	Dialer func(context.Context) (net.Conn, error)
	// BeforeSend, unless nil, gets the commands of each pipeline.
	BeforeSend func([]Command)

	// The last login has found these.
	Mode       string // "standalone", "cluster" or "sentinel"; "" if the server lacks HELLO
	NoTouchErr error  // why the server counts our reads as uses of their keys, or nil

	conn         *client.Conn // nil while disconnected
	socket       *socket      // that of conn
	limitsLifted bool         // LIFTLIMITS was sent on conn
	db           int
	unknown      []string // the commands that the server has said it does not know
	clockOffset  int64    // the server's clock minus ours, in milliseconds
}

// Clone returns a second connection to the same server, in database 0.
func (c *Conn) Clone() *Conn { return &Conn{Config: c.Config, Dialer: c.Dialer} }

// Close closes the connection. The next command opens a new one.
func (c *Conn) Close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
		c.limitsLifted = false
	}
}

// Now estimates the server's clock, in milliseconds since the epoch.
func (c *Conn) Now() int64 { return int64(clock.Millis(clock.Real).AddMillis(c.clockOffset)) }

// Do runs a command. An error reply comes back as a *Refusal.
func (c *Conn) Do(ctx context.Context, command ...string) (client.Reply, error) {
	replies, err := c.DoAll(ctx, command)
	if err != nil {
		return client.Reply{}, err
	}
	return replies[0], nil
}

// DoAll pipelines commands that must all succeed. It returns the first error reply as a *Refusal.
func (c *Conn) DoAll(ctx context.Context, commands ...Command) ([]client.Reply, error) {
	replies, err := c.Pipeline(ctx, commands...)
	for _, reply := range replies {
		if reply.Err != nil {
			return nil, reply.Err
		}
	}
	return replies, err
}

// Pipeline sends the commands together and returns one reply for each. An error means that
// the connection failed or ctx ended; any of the commands may have run.
func (c *Conn) Pipeline(ctx context.Context, commands ...Command) ([]client.Reply, error) {
	if c.BeforeSend != nil {
		c.BeforeSend(commands)
	}
	var replies []client.Reply
	err := c.Exchange(ctx, func(conn *client.Conn) (err error) {
		replies, err = conn.Pipeline(commands...)
		return err
	})
	if err != nil {
		return nil, err
	}

	for i, command := range commands {
		name := command[0]
		if !c.Verbatim {
			wrapErrors(&replies[i], c.Addr, name)
		}
		if Unknown(replies[i].Err) && !c.Lacks(name) {
			c.unknown = append(c.unknown, name)
		}
	}
	return replies, nil
}

// Flush sends the commands and then a PING, and returns what the server sends before the reply to that PING. It is
// for subscribers, and for commands that have no reply. isPong recognizes the reply, whose form depends on the state
// of the connection.
func (c *Conn) Flush(
	ctx context.Context, isPong func(client.Reply) bool, commands ...Command,
) (received []client.Reply, err error) {
	err = c.Exchange(ctx, func(conn *client.Conn) error {
		if err := conn.Send(append(commands, Command{"PING"})...); err != nil {
			return err
		}
		for {
			reply, err := conn.Receive()
			if err != nil || isPong(reply) {
				return err
			}
			received = append(received, reply)
		}
	})
	return received, err
}

// Select chooses the database, for later connections too.
func (c *Conn) Select(ctx context.Context, db int) error {
	if db == c.db {
		return nil
	}
	_, err := c.Do(ctx, "SELECT", strconv.Itoa(db))
	if err == nil {
		c.db = db
	}
	return err
}

// LiftLimits asks Sigrun to take requests of any size on this connection. Other servers refuse, which is no error.
func (c *Conn) LiftLimits(ctx context.Context) error {
	if c.limitsLifted {
		return nil
	}
	_, err := c.Pipeline(ctx, Command{"LIFTLIMITS"})
	c.limitsLifted = err == nil
	return err
}

// Lacks reports whether the server has said that it does not know a command.
func (c *Conn) Lacks(command string) bool { return slices.Contains(c.unknown, command) }

// Alive reports whether an idle connection without a Timeout is still open, and closes it otherwise. So no command is
// sent to a server that has restarted, only to leave in doubt whether it has run.
func (c *Conn) Alive() bool {
	if c.conn == nil {
		return false
	}
	_ = c.socket.SetReadDeadline(clock.Deadline(time.Millisecond))
	_, err := c.conn.In.Peek(1)
	_ = c.socket.SetReadDeadline(time.Time{})
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return true
	}
	c.Close()
	return false
}

// Exchange connects if necessary and calls talk. The end of ctx interrupts talk by closing the connection. So does any
// failure, because nobody knows then where the next reply begins.
func (c *Conn) Exchange(ctx context.Context, talk func(*client.Conn) error) error {
	if err := c.Open(ctx); err != nil {
		return err
	}
	c.socket.allowance = cmp.Or(c.MaxReplies, math.MaxInt)
	stop := context.AfterFunc(ctx, c.conn.Close)
	err := talk(c.conn)
	if !stop() { // success must mean that the connection is still open
		err = context.Cause(ctx)
	}
	if err == nil {
		return nil
	}
	c.Close()
	if Refused(err) {
		return err
	}
	return cmp.Or(context.Cause(ctx), Markf(ErrDisconnected, "no answer from %s: %w", c.Addr, err))
}
