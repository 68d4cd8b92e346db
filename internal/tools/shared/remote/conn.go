package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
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

// Conn is a connection to a server. It connects on first use, and again on the first use
// after a failure. It is not safe for concurrent use.
type Conn struct {
	client.Endpoint
	Timeout time.Duration // how long the server may stay silent; must be positive
	Name    string        // for CLIENT LIST; "" means DefaultName
	// Dialer, unless nil, takes the place of Endpoint.Dial.
	Dialer func(context.Context) (net.Conn, error)
	// BeforeSend, unless nil, gets the commands of each pipeline.
	BeforeSend func([]Command)

	conn         *client.Conn // nil while disconnected
	limitsLifted bool         // LIFTLIMITS was sent on conn
	db           int
	unknown      []string // the commands that the server has said it does not know
	clockOffset  int64    // the server's clock minus ours, in milliseconds
}

// Clone returns a second connection to the same server, in database 0.
func (c *Conn) Clone() *Conn {
	return &Conn{Endpoint: c.Endpoint, Timeout: c.Timeout, Name: c.Name, Dialer: c.Dialer}
}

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
	err := c.exchange(ctx, func(conn *client.Conn) (err error) {
		replies, err = conn.Pipeline(commands...)
		return err
	})
	if err != nil {
		return nil, err
	}

	for i, command := range commands {
		name := command[0]
		wrapErrors(&replies[i], c.Addr, name)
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
	err = c.exchange(ctx, func(conn *client.Conn) error {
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

// exchange connects if necessary and calls talk. The end of ctx interrupts talk by closing the connection. So does any
// failure, because nobody knows then where the next reply begins.
func (c *Conn) exchange(ctx context.Context, talk func(*client.Conn) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if c.conn == nil {
		if err := c.connect(ctx); err != nil {
			c.Close()
			return err
		}
	}

	stop := context.AfterFunc(ctx, c.conn.Close)
	err := talk(c.conn)
	if !stop() { // success must mean that the connection is still open
		err = context.Cause(ctx)
	}
	if err != nil {
		c.Close()
		return cmp.Or(context.Cause(ctx), disconnectedf("no answer from %s: %w", c.Addr, err))
	}
	return nil
}

// connect dials, logs in, selects the database and reads the server's clock.
func (c *Conn) connect(ctx context.Context) error {
	c.DialTimeout = c.Timeout
	dial := c.Dial
	if c.Dialer != nil {
		dial = c.Dialer
	}
	socket, err := dial(ctx)
	if err != nil {
		return cmp.Or(context.Cause(ctx), disconnectedf("cannot connect to %s: %w", c.Addr, err))
	}
	c.conn = client.NewConn(WithIdleTimeout(socket, c.Timeout))

	endpoint := c.Endpoint
	endpoint.DB = c.db
	login := append(endpoint.Login(), Command{"PING"})
	if _, err := c.DoAll(ctx, login...); err != nil {
		return c.loginFailure(ctx, err)
	}

	// The server may refuse each of these.
	replies, err := c.Pipeline(ctx,
		Command{"CLIENT", "SETNAME", cmp.Or(c.Name, DefaultName)},
		Command{"CLIENT", "NO-TOUCH", "ON"}, // our reads should not change which keys get evicted
		Command{"READONLY"},                 // or a cluster replica would redirect our reads
		Command{"TIME"},
	)
	if err != nil {
		return err
	}
	if now := replies[3]; now.Err == nil {
		seconds, micros := now.At(0).Int(), now.At(1).Int()
		c.clockOffset = clock.UnixMilli(seconds*1000 + micros/1000).MillisSince(clock.Millis(clock.Real))
	}
	return nil
}

// loginFailure does not wrap err, which is no refusal of the caller's command.
func (c *Conn) loginFailure(ctx context.Context, err error) error {
	if client.IsClosed(err) {
		if outage := c.Endpoint.GroupOutage(ctx); outage != "" {
			return disconnectedf("cannot log in to %s: %s", c.Addr, outage)
		}
		return disconnectedf("cannot log in: %v; check the port, and whether it needs TLS", err)
	}
	if errors.Is(err, ErrDisconnected) {
		return err
	}
	return fmt.Errorf("cannot log in: %v", client.WithHint(err, c.PasswordHint))
}

// WithIdleTimeout returns a socket that times out only when no bytes move, so that a large value may take its time.
func WithIdleTimeout(socket net.Conn, timeout time.Duration) net.Conn {
	return idleConn{socket, timeout}
}

type idleConn struct {
	net.Conn
	timeout time.Duration
}

// Read implements io.Reader.
func (c idleConn) Read(p []byte) (int, error) {
	c.extend()
	return c.Conn.Read(p)
}

// Write implements io.Writer. It writes in parts, each with a deadline of its own.
func (c idleConn) Write(p []byte) (total int, err error) {
	const partSize = 256 << 10
	for part := range slices.Chunk(p, partSize) {
		c.extend()
		n, err := c.Conn.Write(part)
		total += n
		if err != nil {
			return total, err
		}
	}
	return total, nil
}

func (c idleConn) extend() {
	_ = c.SetDeadline(clock.Deadline(c.timeout)) // the read or write reports a closed socket
}
