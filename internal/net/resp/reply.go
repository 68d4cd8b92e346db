package resp

import (
	"strconv"

	"sigrun/internal/base/num"
)

// Kind is the type of a reply: its first byte on the wire.
type Kind byte

// The kinds of replies.
const (
	SimpleString Kind = '+'
	Error        Kind = '-'
	Int          Kind = ':'
	Bulk         Kind = '$'
	Array        Kind = '*'
	Null         Kind = '_'
	Bool         Kind = '#'
	Double       Kind = ','
	BigNumber    Kind = '('
	BulkError    Kind = '!'
	Verbatim     Kind = '='
	Map          Kind = '%'
	Set          Kind = '~'
	Push         Kind = '>'
)

// Reply is a reply in RESP2 or RESP3.
type Reply struct {
	Text  string  // a string, number or boolean ("t" or "f"), as sent
	Elems []Reply // an aggregate's elements; a map's keys and values alternate
	Err   error   // a [ReplyError] for an error reply, or nil
	Kind  Kind    // every null is Null, and every error Error
	Nil   bool
}

// NullReply stands for the nulls of both protocol versions.
var NullReply = Reply{Kind: Null, Nil: true}

// ReplyError is an error reply, without the leading minus sign.
type ReplyError string

// Error implements error.
func (e ReplyError) Error() string { return string(e) }

// Int returns the number in the reply, or 0.
func (r Reply) Int() int64 {
	n, _ := strconv.ParseInt(r.Text, 10, 64)
	return n
}

// At returns element i, or a nil reply if there is none.
func (r Reply) At(i int) Reply {
	if i < 0 || i >= len(r.Elems) {
		return NullReply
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
	return NullReply
}

// Texts returns the texts of the elements.
func (r Reply) Texts() []string {
	texts := make([]string, len(r.Elems))
	for i, e := range r.Elems {
		texts[i] = e.Text
	}
	return texts
}

// AppendCommand appends a request with these arguments to dst.
func AppendCommand[T string | []byte](dst []byte, args ...T) []byte {
	dst = AppendHead(dst, Array, len(args))
	for _, a := range args {
		dst = append(append(AppendHead(dst, Bulk, len(a)), a...), crlf...)
	}
	return dst
}

// AppendHead appends the line that begins a string of n bytes, or an aggregate of n elements.
func AppendHead(dst []byte, kind Kind, n int) []byte {
	return append(num.AppendInt(append(dst, byte(kind)), int64(n)), crlf...)
}
