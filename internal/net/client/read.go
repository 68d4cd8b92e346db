package client

import (
	"bufio"
	"strconv"
	"strings"

	"sigrun/internal/net/resp"
)

// ProtocolError says that the server sent something that is not RESP.
type ProtocolError string

// Error implements error.
func (e ProtocolError) Error() string { return string(e) }

const (
	attribute resp.Kind = '|'
	maxDepth            = 10_000 // more than the deepest reply of a script
	allKinds            = "+-:$*_#,(!=%~>|"
)

// ReadReply reads one reply and drops its attributes. Memory grows with the bytes that arrive,
// not with the lengths that they announce.
func ReadReply(in *bufio.Reader) (Reply, error) { return read(in, 0) }

func read(in *bufio.Reader, depth int) (Reply, error) {
	kind, line, err := readLine(in)
	switch {
	case err != nil:
		return Reply{}, err
	case depth > maxDepth:
		return Reply{}, ProtocolError("Protocol error, the reply is nested too deeply")
	}
	switch kind {
	case resp.SimpleString, resp.Int, resp.Double, resp.Bool, resp.BigNumber:
		return Reply{Kind: kind, Text: line}, nil
	case resp.Error:
		return Reply{Kind: kind, Err: Error(line)}, nil
	case resp.Null:
		return resp.NullReply, nil
	}
	n, err := strconv.Atoi(line)
	switch {
	case err != nil || n < -1:
		return Reply{}, ProtocolError("Protocol error, bad length")
	case n == -1:
		return resp.NullReply, nil
	case kind == resp.Bulk || kind == resp.Verbatim || kind == resp.BulkError:
		return readString(in, kind, n)
	}
	count := uint(n)
	if kind == resp.Map || kind == attribute {
		count *= 2
	}
	r := Reply{Kind: kind, Elems: make([]Reply, 0, min(count, 16))}
	for range count {
		e, err := read(in, depth+1)
		if err != nil {
			return Reply{}, err
		}
		r.Elems = append(r.Elems, e)
	}
	if kind == attribute {
		return read(in, depth+1)
	}
	return r, nil
}

func readLine(in *bufio.Reader) (resp.Kind, string, error) {
	first, err := in.ReadByte()
	if err != nil {
		return 0, "", err
	}
	if strings.IndexByte(allKinds, first) < 0 {
		return 0, "", ProtocolError("Protocol error, got " + string(resp.AppendQuoted(nil, []byte{first})) +
			" as reply type byte")
	}
	line, err := in.ReadString('\n')
	line, ended := strings.CutSuffix(line, "\r\n")
	if err == nil && !ended {
		err = ProtocolError("Protocol error, bad line ending")
	}
	return resp.Kind(first), line, err
}

func readString(in *bufio.Reader, kind resp.Kind, n int) (Reply, error) {
	var b strings.Builder
	for b.Len() < n {
		part, err := in.Peek(min(n-b.Len(), in.Size()))
		if err != nil {
			return Reply{}, err
		}
		b.Grow(len(part))
		b.Write(part)
		_, _ = in.Discard(len(part)) // cannot fail: the bytes are buffered
	}
	_, err := in.Discard(len("\r\n"))
	text := b.String()
	switch kind {
	case resp.BulkError:
		return Reply{Kind: resp.Error, Err: Error(text)}, err
	case resp.Verbatim:
		text = text[min(n, len("txt:")):]
	}
	return Reply{Kind: kind, Text: text}, err
}

// Reply is a reply in RESP2 or RESP3. Package resp defines it, so that code without sockets can use it too.
type Reply = resp.Reply

// Error is an error reply, without the leading minus sign.
type Error = resp.ReplyError
