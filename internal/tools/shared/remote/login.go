package remote

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
)

// ErrNotReady is in the error of a server that is there, but cannot check a login now.
var ErrNotReady = Markf(ErrDisconnected, "the server is not ready")

// Open connects and logs in, unless that has happened.
func (c *Conn) Open(ctx context.Context) error {
	if ctx.Err() != nil || c.conn != nil {
		return context.Cause(ctx)
	}
	c.DialTimeout = c.Timeout
	dial := c.Dial
	if c.Dialer != nil {
		dial = c.Dialer
	}
	raw, err := dial(ctx)
	if err != nil {
		return cmp.Or(context.Cause(ctx), Markf(ErrDisconnected, "cannot connect to %s: %w", c.Addr, err))
	}
	c.socket = &socket{Conn: raw, timeout: c.Timeout}
	c.conn = client.NewConn(c.socket)
	if err = c.logInWithLatest(ctx); err == nil {
		err = c.prepare(ctx)
	}
	if err != nil {
		c.Close()
		return c.loginFailure(ctx, err)
	}
	return nil
}

// logInWithLatest outlasts the moment in which the server knows the next password, and its file does not.
func (c *Conn) logInWithLatest(ctx context.Context) error {
	tried := c.CurrentPassword()
	err := c.LogIn(ctx)
	if c.PasswordFile == nil {
		return err
	}
	if client.IsAuthError(err) && c.PasswordFile.Accepted.Load() {
		deadline := clock.Deadline(c.Timeout)
		_ = Poll(ctx, func() (bool, error) { // the login below reports the end of ctx
			return c.CurrentPassword() != tried || clock.Deadline(0).After(deadline), nil
		})
		err = c.LogIn(ctx)
	}
	if err == nil {
		c.PasswordFile.Accepted.Store(true)
	}
	return err
}

// LogIn presents the credentials, also on a connection that has logged in before. HELLO needs no permission, and works
// while the server loads its data or runs a script.
func (c *Conn) LogIn(ctx context.Context) error {
	name := cmp.Or(c.Name, DefaultName)
	hello := Command{"HELLO", "2", "SETNAME", name}
	if password := c.CurrentPassword(); c.User != "" || password != "" {
		hello = slices.Insert(hello, 2, "AUTH", cmp.Or(c.User, "default"), password)
	}
	reply, err := c.Do(ctx, hello...)
	c.Mode = reply.Field("mode").Text
	if !Unknown(err) {
		return err
	}
	login := c.Endpoint
	login.DB, login.RESP3 = 0, false
	if _, err := c.DoAll(ctx, login.Login()...); err != nil {
		return err
	}
	_, err = c.Pipeline(ctx, Command{"CLIENT", "SETNAME", name})
	return err
}

// prepare selects the database, and reads the server's clock. The server may refuse all but the former.
func (c *Conn) prepare(ctx context.Context) error {
	commands := []Command{{"CLIENT", "NO-TOUCH", "ON"}} // our reads should not change which keys get evicted
	if !c.Verbatim {
		commands = append(commands, Command{"TIME"}, Command{"READONLY"}) // or a cluster replica would redirect reads
	}
	replies, err := c.Pipeline(ctx, commands...)
	if err != nil {
		return err
	}
	c.NoTouchErr = replies[0].Err
	if !c.Verbatim && replies[1].Err == nil {
		seconds, micros := replies[1].At(0).Int(), replies[1].At(1).Int()
		c.clockOffset = clock.UnixMilli(seconds*1000 + micros/1000).MillisSince(clock.Millis(clock.Real))
	}
	if c.db != 0 {
		_, err = c.Do(ctx, "SELECT", strconv.Itoa(c.db))
	}
	return err
}

// loginFailure does not wrap an error reply, which is no refusal of the caller's command.
func (c *Conn) loginFailure(ctx context.Context, err error) error {
	switch {
	case HasCode(err, "LOADING", "BUSY", "ERR max number of clients"):
		return Markf(ErrNotReady, "cannot log in to %s yet: %v", c.Addr, replyIn(err))
	case HasCode(err, "NOAUTH"): // the server's own text explains HELLO
		return client.WithHint(fmt.Errorf("cannot log in to %s: NOAUTH It needs a password", c.Addr), c.PasswordHint)
	case Refused(err):
		reason, _, _ := strings.Cut(string(replyIn(err)), withArguments)
		return client.WithHint(fmt.Errorf("cannot log in to %s: %s", c.Addr, reason), c.PasswordHint)
	case client.IsClosed(err):
		if outage := c.Endpoint.GroupOutage(ctx); outage != "" {
			return Markf(ErrNotReady, "cannot log in to %s: %s", c.Addr, outage)
		}
		return Markf(ErrDisconnected, "cannot log in: %v; check the port, and whether it needs TLS (--tls)", err)
	case ctx.Err() != nil:
		return err
	}
	return fmt.Errorf("cannot log in: %w", err)
}
