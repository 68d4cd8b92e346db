package client

import (
	"strconv"

	"sigrun/internal/net/resp"
)

// Reply is a reply in RESP2 or RESP3.
type Reply struct {
	Text  string    // of a string, a number or a boolean ("t" or "f"), as it was sent
	Elems []Reply   // of an aggregate; a map's keys and values alternate
	Err   error     // an [Error] if the reply is one
	Kind  resp.Kind // every null is resp.Null, and every error resp.Error
	Nil   bool
}

var null = Reply{Kind: resp.Null, Nil: true}

// Error is an error reply, without the leading minus sign.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// Int returns the number in the reply, or 0.
func (r Reply) Int() int64 {
	n, _ := strconv.ParseInt(r.Text, 10, 64)
	return n
}

// At returns element i, or a nil reply if there is none.
func (r Reply) At(i int) Reply {
	if i < 0 || i >= len(r.Elems) {
		return null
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
	return null
}

// Texts returns the texts of the elements.
func (r Reply) Texts() []string {
	texts := make([]string, len(r.Elems))
	for i, e := range r.Elems {
		texts[i] = e.Text
	}
	return texts
}
