package gateway

import (
	"context"
	"errors"
	"fmt"

	"sigrun/internal/net/client"
)

// ErrNoVerdict says that a server is there, but cannot check a login now.
var ErrNoVerdict = errors.New("cannot check the login yet")

// Check connects and logs in as a session would. That needs no permission, and works while the server loads its data
// or runs a script.
func Check(ctx context.Context, e client.Endpoint) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	socket, err := e.Dial(ctx)
	if err != nil {
		return fmt.Errorf("cannot connect to %s: %w", e, err)
	}
	c := newConn(socket)
	defer c.Close()

	switch err = c.logIn(ctx, e); {
	case err == nil:
		return nil
	case errors.Is(err, context.DeadlineExceeded):
		err = errors.New("it is not responding; check the port")
	case IsReply(err, "LOADING", "BUSY", "ERR max number of clients"):
		return fmt.Errorf("%w: %w", ErrNoVerdict, err)
	case IsReply(err, "ERR unknown command"): // the reply goes on to quote the password
		err = errors.New("it lacks the command HELLO")
	case client.IsClosed(err):
		if outage := e.GroupOutage(ctx); outage != "" {
			return fmt.Errorf("%w: %s", ErrNoVerdict, outage)
		}
		err = fmt.Errorf("it has closed the connection (%w); check the port, and whether it needs --tls or --cert", err)
	}
	return fmt.Errorf("cannot log in to %s: %w", e, client.WithHint(err, e.PasswordHint))
}
