// Package remote is how Sigrun's own tools talk to servers. It wraps [client.Conn] with what a long run needs: idle
// timeouts, cancellation, reconnecting, and errors that name the server. It never repeats a command by itself, and it
// keeps passwords out of its errors.
package remote

import (
	"context"
	"time"

	"sigrun/internal/base/clock"
)

// Command is a command's name and arguments.
type Command = []string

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
	const longestWait = 100 * time.Millisecond
	wait := time.Millisecond
	for ctx.Err() == nil {
		if done, err := check(); done || err != nil {
			return err
		}
		clock.Sleep(wait)
		wait = min(wait*5/4, longestWait)
	}
	return context.Cause(ctx)
}
