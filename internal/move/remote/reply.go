package remote

import (
	"bufio"
	"errors"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/resp"
)

// Reply is a RESP2 reply.
type Reply struct {
	Text  string  // of a string or an integer
	Elems []Reply // of an array
	Nil   bool
	Err   error // a *Refusal if the reply is an error
}

// Int returns the number in the reply, or 0.
func (r Reply) Int() int64 {
	n, _ := strconv.ParseInt(r.Text, 10, 64)
	return n
}

// At returns element i, or a nil reply if there is none.
func (r Reply) At(i int) Reply {
	if i < 0 || i >= len(r.Elems) {
		return Reply{Nil: true}
	}
	return r.Elems[i]
}

// Field returns the value of name in an array of alternating names and values, or a nil reply.
func (r Reply) Field(name string) Reply {
	for i := 0; i < len(r.Elems); i += 2 {
		if r.Elems[i].Text == name {
			return r.At(i + 1)
		}
	}
	return Reply{Nil: true}
}

// Texts returns the texts of the elements.
func (r Reply) Texts() []string {
	texts := make([]string, len(r.Elems))
	for i, e := range r.Elems {
		texts[i] = e.Text
	}
	return texts
}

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

const maxDepth = 16

var errProtocol = errors.New("the reply is not RESP")

// readReply reads one reply. origin names the server and the command for error replies.
// Memory grows with the bytes that arrive, not with the lengths that they announce.
func readReply(in *bufio.Reader, origin Refusal, depth int) (Reply, error) {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return Reply{}, err
	}
	if len(line) < len("+\r\n") || depth > maxDepth {
		return Reply{}, errProtocol
	}
	kind, rest := resp.Kind(line[0]), line[1:len(line)-2]
	switch kind {
	case resp.SimpleString, resp.Int:
		return Reply{Text: string(rest)}, nil
	case resp.Error:
		// "unknown command" goes on to quote the arguments, which may be passwords.
		message, _, _ := strings.Cut(string(rest), ", with args")
		return Reply{Err: &Refusal{origin.addr, origin.command, message}}, nil
	}
	n, err := strconv.Atoi(string(rest))
	switch {
	case err != nil || kind != resp.Bulk && kind != resp.Array:
		return Reply{}, errProtocol
	case n < 0:
		return Reply{Nil: true}, nil
	case kind == resp.Bulk:
		return readBulk(in, n)
	}
	elems := make([]Reply, 0, min(n, 1024))
	for range n {
		e, err := readReply(in, origin, depth+1)
		if err != nil {
			return Reply{}, err
		}
		elems = append(elems, e)
	}
	return Reply{Elems: elems}, nil
}

func readBulk(in *bufio.Reader, n int) (Reply, error) {
	var text strings.Builder
	for text.Len() < n {
		part, err := in.Peek(min(n-text.Len(), in.Size()))
		if err != nil {
			return Reply{}, err
		}
		text.Write(part)
		_, _ = in.Discard(len(part)) // they are buffered
	}
	_, err := in.Discard(len("\r\n"))
	return Reply{Text: text.String()}, err
}
