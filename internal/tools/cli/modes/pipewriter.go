package modes

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/syntax"
)

// pipeWriter passes requests on unchanged, but sends nothing after an AUTH, HELLO or SELECT until that has succeeded.
// It leaves out annotations, so that people can restore an AOF by piping it.
type pipeWriter struct {
	load   *bulkLoad
	unsent []byte // begins with a request

	parser   resp.Parser
	args     [][]byte
	requests int64 // how many have been parsed
	garbled  bool  // the server will refuse the input, and can say why

	endpoint  client.Endpoint // with the input's latest login
	databases []string        // those that this login has selected; an AOF switches between them often
	inMulti   bool
	uncounted bool // CLIENT REPLY has turned replies off, so they no longer match the requests
}

// readFrom appends the result of one read to the unsent bytes.
func (w *pipeWriter) readFrom(r io.Reader) error {
	w.unsent = slices.Grow(w.unsent, 4096)
	n, err := r.Read(w.unsent[len(w.unsent):cap(w.unsent)])
	w.unsent = w.unsent[:len(w.unsent)+n]
	return err
}

// flush sends all complete requests.
func (w *pipeWriter) flush() error {
	sent, parsed := 0, 0
	sendParsed := func() error {
		if _, err := w.load.conn.Socket.Write(w.unsent[sent:parsed]); err != nil {
			return errLost
		}
		sent = parsed
		return nil
	}
	for size := w.parse(w.unsent); size > 0; size = w.parse(w.unsent[parsed:]) {
		if w.isAnnotation() {
			if err := sendParsed(); err != nil {
				return err
			}
			sent, parsed = sent+size, parsed+size
			continue
		}
		parsed += size
		if command := w.observe(); command != nil {
			if err := w.logIn(command, sendParsed); err != nil {
				return err
			}
		}
	}
	err := sendParsed()
	if sent > 0 {
		w.unsent = slices.Delete(w.unsent, 0, sent)
	}
	return err
}

// parse reads the request at the start of b into w.args, and returns its size, or 0 if it is incomplete.
func (w *pipeWriter) parse(b []byte) int {
	w.args = w.args[:0]
	if w.garbled {
		return len(b)
	}
	request := b
	if hasArguments := len(b) > 1 && b[0] == '*' && b[1] > '0'; !hasArguments {
		request = bytes.Clone(b[:bytes.IndexByte(b, '\n')+1]) // the parser unquotes an inline request in place
	}
	args, size, err := w.parser.Next(request, w.args, resp.Limits{MaxBulk: math.MaxInt})
	if err != nil {
		w.garbled = true
		return len(b)
	}
	w.args = args
	return size
}

// isAnnotation reports whether the parsed request is none, but a line such as the checksums and times in an AOF.
func (w *pipeWriter) isAnnotation() bool {
	return len(w.args) > 0 && bytes.HasPrefix(w.args[0], []byte("#"))
}

// observe notes what the parsed request does to the connection. It returns the request if that must be checked.
func (w *pipeWriter) observe() (command []string) {
	if len(w.args) == 0 {
		return nil
	}
	w.requests++
	is := func(i int, word string) bool {
		return i < len(w.args) && len(w.args[i]) == len(word) && strings.EqualFold(string(w.args[i]), word)
	}
	switch {
	case is(0, "multi"), is(0, "exec"), is(0, "discard"):
		w.inMulti = is(0, "multi")
	case is(0, "reset"):
		w.inMulti, w.databases = false, nil
		w.endpoint.User, w.endpoint.Password = "", ""
	case is(0, "client") && is(1, "reply") && !is(2, "on"):
		w.uncounted = true
	case is(0, "select") && len(w.args) == 2 && slices.Contains(w.databases, string(w.args[1])):
	case is(0, "select"), is(0, "auth"), is(0, "hello"):
		for _, arg := range w.args {
			command = append(command, string(arg))
		}
	}
	return command
}

// logIn returns nil if the parsed AUTH, HELLO or SELECT succeeds. send sends all requests up to that one.
func (w *pipeWriter) logIn(command []string, send func() error) error {
	if w.inMulti || w.uncounted {
		if err := session.Rehearse(context.Background(), w.endpoint, command); err != nil {
			return fmt.Errorf("%w\nOnly a part of the input before it has run.", err)
		}
	} else if err := w.await(command, send); err != nil {
		return err
	}

	if user, password, ok := session.Credentials(command); ok {
		w.endpoint.User, w.endpoint.Password, w.databases = user, password, nil
	} else if syntax.Is(command, "select") {
		w.databases = append(w.databases, command[len(command)-1])
	}
	return nil
}

func (w *pipeWriter) await(command []string, send func() error) error {
	w.load.awaited.Store(w.requests)
	if err := send(); err != nil {
		return err
	}
	err := w.load.wait(w.load.verdict)
	if err == nil || err == errLost || err == errSilence {
		return err
	}
	return fmt.Errorf("The input after command %d was not sent, because %s has failed.",
		w.requests, strings.ToUpper(command[0]))
}
