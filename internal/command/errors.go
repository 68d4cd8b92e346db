package command

import (
	"errors"
	"strings"
)

// ReplyError is an error that goes to the client verbatim, code first and without the
// leading minus.
type ReplyError string

// Error implements error.
func (e ReplyError) Error() string { return string(e) }

// The errors that more than one command answers with.
const (
	ErrSyntax        = ReplyError("ERR syntax error")
	ErrNotInteger    = ReplyError("ERR value is not an integer or out of range")
	ErrNotFloat      = ReplyError("ERR value is not a valid float")
	ErrWrongType     = ReplyError("WRONGTYPE Operation against a key holding the wrong kind of value")
	ErrNoKey         = ReplyError("ERR no such key")
	ErrOutOfRange    = ReplyError("ERR index out of range")
	ErrSameObject    = ReplyError("ERR source and destination objects are the same")
	ErrDBIndex       = ReplyError("ERR DB index is out of range")
	ErrInvalidDB     = ReplyError("ERR invalid DB index")
	ErrOverflow      = ReplyError("ERR increment or decrement would overflow")
	ErrDecrOverflow  = ReplyError("ERR decrement would overflow")
	ErrNaN           = ReplyError("ERR increment would produce NaN or Infinity")
	ErrStringTooLong = ReplyError("ERR string exceeds maximum allowed size (proto-max-bulk-len)")
	ErrOffsetRange   = ReplyError("ERR offset is out of range")
	ErrOOM           = ReplyError("OOM command not allowed when used memory > 'maxmemory'.")
	ErrNoAuth        = ReplyError("NOAUTH Authentication required.")
	ErrExecAbort     = ReplyError("EXECABORT Transaction discarded because of previous errors.")
	ErrLoading       = ReplyError("LOADING Valkey is loading the dataset in memory")
	ErrBusyKey       = ReplyError("BUSYKEY Target key name already exists.")
	ErrBadCursor     = ReplyError("ERR invalid cursor")
	ErrNotPositive   = ReplyError("ERR value is out of range, must be positive")
	ErrPanicked      = ReplyError("ERR internal error: the command failed and changed nothing. See the server's log")
)

// ErrNoReply reports that the handler has written (or will write) everything itself and
// that the command counts as failed. The reply stays as it is.
var ErrNoReply = errors.New("reply already written")

// ErrBadExpire returns the error for an invalid expiry time in the named command.
func ErrBadExpire(name string) error {
	return ReplyError("ERR invalid expire time in '" + name + "' command")
}

// AsRedis replaces "Valkey" with "Redis" in LOADING, BUSY and MISCONF errors, for the setting
// extended-redis-compatibility.
func AsRedis(text string) string {
	for _, code := range []string{"LOADING ", "BUSY ", "MISCONF "} {
		if strings.HasPrefix(text, code) {
			return strings.ReplaceAll(text, "Valkey", "Redis")
		}
	}
	return text
}

// RouteError is the reply to a command that was sent to the wrong server, such as REDIRECT. Clients act on its code, so
// EXEC does not wrap it in EXECABORT.
type RouteError string

// Error returns the reply.
func (e RouteError) Error() string { return string(e) }

// Help replies with the help text of the running subcommand's container: a headline,
// then lines, then an entry for HELP itself. In lines, a usage starts at the margin and
// its description is indented by four spaces.
func (c *Ctx) Help(lines ...string) {
	name, _, _ := strings.Cut(c.Spec.Name, "|")
	c.W.Array(len(lines) + 3)
	c.W.SimpleString(strings.ToUpper(name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")
	for _, line := range lines {
		c.W.SimpleString(line)
	}
	c.W.SimpleString("HELP")
	c.W.SimpleString("    Print this help.")
}

// ErrUsage returns the error for an unknown subcommand, or a subcommand with the wrong number of arguments.
func (c *Ctx) ErrUsage() error {
	name, _, _ := strings.Cut(c.Spec.Name, "|")
	word := Text(c.Arg(1))
	return ReplyError("ERR unknown subcommand or wrong number of arguments for '" + word[:min(len(word), 128)] +
		"'. Try " + strings.ToUpper(name) + " HELP.")
}

// ErrNoPermission returns the NOPERM reply to a command that ACL rules deny.
func ErrNoPermission(why string) error { return ReplyError("NOPERM " + why) }
