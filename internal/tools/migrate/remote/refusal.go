package remote

import (
	"errors"
	"slices"
	"strings"

	"sigrun/internal/net/client"
)

// Reply is a server's reply. The Err of an error reply is a *Refusal.
type Reply = client.Reply

// Refusal is an error reply, as opposed to a failure of the connection.
type Refusal struct{ addr, command, message string }

// Error implements error.
func (r *Refusal) Error() string { return r.addr + " refused " + r.command + ": " + r.message }

// Refused reports whether err is an error reply. If phrases are given, it must contain one.
func Refused(err error, phrases ...string) bool {
	r, ok := errors.AsType[*Refusal](err)
	return ok && (len(phrases) == 0 || slices.ContainsFunc(phrases, func(p string) bool { return strings.Contains(r.message, p) }))
}

// Unknown reports whether err says that the server has no such command.
func Unknown(err error) bool { return Refused(err, "unknown command") }

// blame turns the errors in r into refusals of a command by the server at addr.
func blame(r *Reply, addr, command string) {
	if r.Err != nil {
		// "unknown command" goes on to quote the arguments, which may be passwords.
		message, _, _ := strings.Cut(r.Err.Error(), ", with args")
		r.Err = &Refusal{addr, command, message}
	}
	for i := range r.Elems {
		blame(&r.Elems[i], addr, command)
	}
}
