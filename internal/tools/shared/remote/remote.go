// Package remote is how "sigrun migrate" and "sigrun backup" talk to servers. It wraps [client.Conn] with what a long
// run needs: idle timeouts, cancellation, reconnecting, and errors that name the server. It never repeats a command by
// itself, and it keeps passwords out of its errors.
package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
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

// Refusal is an error reply, as opposed to a failure of the connection. [Conn] puts one into the Err field of every
// error reply, at any depth.
type Refusal struct{ addr, command, message string }

// Error implements error.
func (r *Refusal) Error() string { return r.addr + " refused " + r.command + ": " + r.message }

// Refused reports whether err is an error reply. If phrases are given, it must contain one.
func Refused(err error, phrases ...string) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	if !ok {
		return false
	}
	inMessage := func(phrase string) bool { return strings.Contains(refusal.message, phrase) }
	return len(phrases) == 0 || slices.ContainsFunc(phrases, inMessage)
}

// ErrDisconnected is in the error of a connection that has failed, or could not be made.
var ErrDisconnected = errors.New("disconnected")

// disconnection is an ErrDisconnected with a text of its own.
type disconnection struct{ error }

func disconnectedf(format string, args ...any) error {
	return disconnection{fmt.Errorf(format, args...)}
}

// Unwrap lets errors.Is find both the cause and ErrDisconnected.
func (d disconnection) Unwrap() []error { return []error{d.error, ErrDisconnected} }

// failoverCodes begin the error replies of a server that is not, or not yet, the primary for a key.
var failoverCodes = []string{
	"MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "READONLY", "REDIRECT", "LOADING", "MASTERDOWN", "NOMASTERLINK",
}

// MayBeFailover reports whether a failover or a restart would explain err.
func MayBeFailover(err error) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	if !ok {
		return errors.Is(err, ErrDisconnected)
	}
	code, _, _ := strings.Cut(refusal.message, " ")
	return slices.Contains(failoverCodes, code)
}

// Unknown reports whether err says that the server has no such command.
func Unknown(err error) bool { return Refused(err, "unknown command") }

// wrapErrors turns the errors in reply into refusals of a command by the server at addr.
func wrapErrors(reply *client.Reply, addr, command string) {
	if reply.Err != nil {
		// "unknown command" goes on to quote the arguments, which may be passwords.
		message, _, _ := strings.Cut(reply.Err.Error(), ", with args")
		reply.Err = &Refusal{addr, command, message}
	}
	for i := range reply.Elems {
		wrapErrors(&reply.Elems[i], addr, command)
	}
}
