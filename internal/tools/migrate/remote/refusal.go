package remote

import (
	"errors"
	"slices"
	"strings"

	"sigrun/internal/net/client"
)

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
