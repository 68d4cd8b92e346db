package remote

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// Command is a command's name and arguments.
type Command = []string

// Conn is a connection to a server. It connects on first use, and again on the first use
// after a failure. It is not safe for concurrent use.
type Conn struct {
	Endpoint
	Timeout time.Duration // how long the server may stay silent; must be positive

	socket net.Conn
	in     *bufio.Reader
	db     int
	lacks  []string
	lifted bool  // LIFTLIMITS was sent on this socket
	ahead  int64 // of the server's clock over ours, in milliseconds
}

// Close closes the connection. The next command opens a new one.
func (c *Conn) Close() {
	if c.socket != nil {
		c.socket.Close()
		c.socket, c.lifted = nil, false
	}
}

// Now estimates the server's clock, in milliseconds since the epoch.
func (c *Conn) Now() int64 { return clock.Millis(clock.Real) + c.ahead }

// Do runs a command. An error reply comes back as a *Refusal.
func (c *Conn) Do(ctx context.Context, command ...string) (Reply, error) {
	replies, err := c.All(ctx, command)
	if err != nil {
		return Reply{}, err
	}
	return replies[0], nil
}

// All is Pipeline for commands that must all succeed.
func (c *Conn) All(ctx context.Context, commands ...Command) ([]Reply, error) {
	replies, err := c.Pipeline(ctx, commands...)
	for _, r := range replies {
		if r.Err != nil {
			return nil, r.Err
		}
	}
	return replies, err
}

// Pipeline sends the commands together and returns one reply for each. An error means that
// the connection failed or ctx ended; any of the commands may have run.
func (c *Conn) Pipeline(ctx context.Context, commands ...Command) ([]Reply, error) {
	replies := make([]Reply, len(commands))
	err := c.exchange(ctx, commands, func() (err error) {
		for i := 0; i < len(commands) && err == nil; i++ {
			replies[i], err = c.receive(commands[i][0])
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return replies, nil
}

// Until sends the commands and returns all replies up to the first that last accepts. It is
// for subscribers, and for commands that have no reply.
func (c *Conn) Until(ctx context.Context, last func(Reply) bool, commands ...Command) (replies []Reply, err error) {
	err = c.exchange(ctx, commands, func() error {
		for {
			r, err := c.receive(commands[0][0])
			if err != nil || last(r) {
				return err
			}
			replies = append(replies, r)
		}
	})
	return replies, err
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

// LiftLimits asks Sigrun to take requests of any size on this connection. Others refuse that.
func (c *Conn) LiftLimits(ctx context.Context) error {
	if c.lifted {
		return nil
	}
	_, err := c.Pipeline(ctx, Command{"LIFTLIMITS"})
	c.lifted = err == nil
	return err
}

func (c *Conn) receive(command string) (Reply, error) {
	r, err := client.ReadReply(c.in)
	blame(&r, c.Addr, command)
	if Unknown(r.Err) && !c.Lacks(command) {
		c.lacks = append(c.lacks, command)
	}
	return r, err
}

// Lacks reports whether the server has said that it does not know a command.
func (c *Conn) Lacks(command string) bool { return slices.Contains(c.lacks, command) }

// exchange writes while it reads, because a server may stop reading until we take its replies.
func (c *Conn) exchange(ctx context.Context, commands []Command, read func() error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if c.socket == nil {
		if err := c.connect(ctx); err != nil {
			c.Close()
			return err
		}
	}
	var request []byte
	for _, command := range commands {
		request = resp.AppendCommand(request, command...)
	}
	socket, written := c.socket, make(chan error, 1)
	stop := context.AfterFunc(ctx, func() { socket.Close() })
	go func() {
		_, err := socket.Write(request)
		written <- err
	}()
	err := read()
	if !stop() { // success must mean that the connection is still open
		err = context.Cause(ctx)
	}
	if err != nil {
		c.Close()
	}
	if err = cmp.Or(err, <-written); err != nil {
		return cmp.Or(context.Cause(ctx), fmt.Errorf("no answer from %s: %w", c.Addr, err))
	}
	return nil
}

func (c *Conn) connect(ctx context.Context) error {
	c.DialTimeout = c.Timeout
	socket, err := c.Dial(ctx)
	if err != nil {
		return cmp.Or(context.Cause(ctx), fmt.Errorf("cannot connect to %s: %w", c.Addr, err))
	}
	c.socket = idleConn{socket, c.Timeout}
	c.in = bufio.NewReaderSize(c.socket, 64<<10)
	login := c.Endpoint
	login.DB = c.db
	if _, err := c.All(ctx, append(login.Login(), Command{"PING"})...); err != nil {
		return fmt.Errorf("cannot log in: %v", err) // not wrapped: it is no refusal of the caller's command
	}
	// These may be refused. NO-TOUCH keeps our reads from changing which keys get evicted.
	replies, err := c.Pipeline(ctx, Command{"CLIENT", "SETNAME", "sigrun-migrate"}, Command{"CLIENT", "NO-TOUCH", "ON"}, Command{"TIME"})
	if err == nil && replies[2].Err == nil {
		c.ahead = replies[2].At(0).Int()*1000 + replies[2].At(1).Int()/1000 - clock.Millis(clock.Real)
	}
	return err
}

// idleConn times out only when no bytes move, so that a large value may take its time.
type idleConn struct {
	net.Conn
	timeout time.Duration
}

// Read implements io.Reader.
func (c idleConn) Read(p []byte) (int, error) {
	c.extend()
	return c.Conn.Read(p)
}

// Write implements io.Writer.
func (c idleConn) Write(p []byte) (total int, err error) {
	for part := range slices.Chunk(p, 256<<10) {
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

// ForKeys returns the command "name key" for each key.
func ForKeys(name string, keys []string) []Command {
	commands := make([]Command, len(keys))
	for i, key := range keys {
		commands[i] = Command{name, key}
	}
	return commands
}

// Poll calls check until it is done, fails, or ctx ends. The intervals grow from 1 to 100 ms,
// so that short waits end promptly and long ones cost little.
func Poll(ctx context.Context, check func() (done bool, err error)) error {
	for wait := time.Millisecond; ctx.Err() == nil; wait = min(wait*5/4, 100*time.Millisecond) {
		if done, err := check(); done || err != nil {
			return err
		}
		clock.Sleep(wait)
	}
	return context.Cause(ctx)
}
