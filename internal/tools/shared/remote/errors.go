package remote

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/net/client"
)

// Refusal is an error reply, as opposed to a failure of the connection. Unless [Config.Verbatim] is set, [Conn] puts
// one into the Err field of every error reply, at any depth.
type Refusal struct {
	addr, command string
	reply         client.Error
}

// Error implements error.
func (r *Refusal) Error() string { return r.addr + " refused " + r.command + ": " + string(r.reply) }

// Unwrap returns the server's own words.
func (r *Refusal) Unwrap() error { return r.reply }

// withArguments is where "unknown command" goes on to quote the arguments, which may be passwords.
const withArguments = ", with args"

// wrapErrors turns the errors in reply into refusals of a command by the server at addr.
func wrapErrors(reply *client.Reply, addr, command string) {
	if reply.Err != nil {
		message, _, _ := strings.Cut(reply.Err.Error(), withArguments)
		reply.Err = &Refusal{addr, command, client.Error(message)}
	}
	for i := range reply.Elems {
		wrapErrors(&reply.Elems[i], addr, command)
	}
}

// replyIn returns the error reply in err, or "".
func replyIn(err error) client.Error {
	reply, _ := errors.AsType[client.Error](err)
	return reply
}

// Refused reports whether err is an error reply. If phrases are given, it must contain one.
func Refused(err error, phrases ...string) bool {
	reply, ok := errors.AsType[client.Error](err)
	inReply := func(phrase string) bool { return strings.Contains(string(reply), phrase) }
	return ok && (len(phrases) == 0 || slices.ContainsFunc(phrases, inReply))
}

// HasCode reports whether err is an error reply that begins with one of the texts.
func HasCode(err error, beginnings ...string) bool {
	reply := string(replyIn(err))
	return slices.ContainsFunc(beginnings, func(text string) bool { return strings.HasPrefix(reply, text) })
}

// Unknown reports whether err says that the server has no such command.
func Unknown(err error) bool { return Refused(err, "unknown command") }

// Unavailable reports whether err says that the server lacks a command, or the user the right to it.
func Unavailable(err error) bool { return HasCode(err, "NOPERM", "ERR unknown", "ERR Unknown") }

// DeniesKey reports whether err says that the user may run the command, but not on that key.
func DeniesKey(err error) bool { return HasCode(err, "NOPERM") && Refused(err, "to access") }

// ErrDisconnected is in the error of a connection that has failed, or could not be made.
var ErrDisconnected = errors.New("disconnected")

// MayBeFailover reports whether a failover or a restart would explain err.
func MayBeFailover(err error) bool {
	return errors.Is(err, ErrDisconnected) || HasCode(err,
		"MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "READONLY", "REDIRECT", "LOADING", "MASTERDOWN", "NOMASTERLINK")
}

// Markf is fmt.Errorf, except that errors.Is also finds mark, which the text does not show.
func Markf(mark error, format string, args ...any) error {
	return &marked{fmt.Errorf(format, args...), mark}
}

type marked struct {
	error
	mark error
}

// Unwrap lets errors.Is find both the cause and the mark.
func (m *marked) Unwrap() []error { return []error{m.error, m.mark} }
