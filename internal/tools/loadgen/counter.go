package loadgen

import (
	"bytes"
	"fmt"
)

// Limits that only a broken stream exceeds: the bytes of a line, and the length that a header announces.
const (
	maxLine   = 1 << 20
	maxLength = 1 << 40
)

// ReplyError is an error reply of the server.
type ReplyError struct {
	Text   string // without the leading '-'
	Nested bool   // the error is an element of a reply, such as EXEC's
}

// Error quotes the reply.
func (e ReplyError) Error() string { return "the server replied " + e.Text }

// Counter counts the replies in a stream of RESP2 or RESP3 that arrives in pieces. It skips
// pushes and attributes. The zero value is ready for use.
//
// It builds no values and needs no stack. It only keeps the number of values that the current reply still lacks: the
// header of an aggregate adds its elements, and each value that ends takes one off. At 0 the reply is complete. Bulk
// strings are skipped by their length, without a look at their bytes.
type Counter struct {
	// Refused judges an error reply. If it returns nil, the reply counts like any other.
	// Without Refused, every error reply is an error.
	Refused func(ReplyError) error

	Replies int64 // complete replies
	Nils    int64 // null replies and null elements

	values int64  // still to come in the current reply, at any depth
	push   bool   // the current reply is a push
	skip   int64  // bytes still to come of a string, with its CRLF
	line   []byte // an incomplete line from the previous piece
}

// Add takes the next piece of the stream. After an error the counter is useless.
func (c *Counter) Add(b []byte) error {
	for len(b) > 0 {
		if c.skip > 0 {
			n := min(c.skip, int64(len(b)))
			b = b[n:]
			c.skip -= n
			if c.skip == 0 {
				c.endValue()
			}
			continue
		}
		end := bytes.IndexByte(b, '\n') + 1
		if end == 0 {
			c.line = append(c.line, b...)
			if len(c.line) > maxLine {
				return malformed(c.line)
			}
			return nil
		}
		line := b[:end]
		b = b[end:]
		if len(c.line) > 0 {
			line = append(c.line, line...)
			c.line = line[:0]
		}
		if err := c.beginValue(line); err != nil {
			return err
		}
	}
	return nil
}

// beginValue takes the first line of a value, with its CRLF.
func (c *Counter) beginValue(line []byte) error {
	if len(line) < 3 || line[len(line)-2] != '\r' {
		return malformed(line)
	}
	kind, text := line[0], line[1:len(line)-2]
	nested := c.values > 0
	if !nested {
		c.values = 1
		c.push = kind == '>'
	}

	switch kind {
	case '+', ':', ',', '#', '(':
	case '_':
		c.Nils++
	case '-':
		if err := c.refuse(ReplyError{string(text), nested}); err != nil {
			return err
		}
	case '$', '=', '*', '~', '>', '%', '|':
		n, ok := parseLength(text)
		if !ok {
			return fmt.Errorf("bad length in a reply: %.40q", line)
		}
		c.expect(kind, n)
	default:
		return fmt.Errorf("unexpected reply type: %.40q", line)
	}
	if c.skip == 0 {
		c.endValue()
	}
	return nil
}

// expect notes what follows a header with the length n.
func (c *Counter) expect(kind byte, n int64) {
	switch {
	case n < 0:
		c.Nils++
	case kind == '$' || kind == '=':
		c.skip = n + int64(len("\r\n"))
	case kind == '%':
		c.values += 2 * n
	case kind == '|':
		c.values += 2*n + 1 // the pairs, plus the value that they describe
	default:
		c.values += n
	}
}

func (c *Counter) endValue() {
	c.values--
	if c.values == 0 && !c.push {
		c.Replies++
	}
}

func (c *Counter) refuse(reply ReplyError) error {
	if c.Refused == nil {
		return reply
	}
	return c.Refused(reply)
}

func malformed(line []byte) error { return fmt.Errorf("malformed reply %.40q", line) }

// parseLength reads the number in a header. Only -1, the null of RESP2, may be negative.
func parseLength(b []byte) (n int64, ok bool) {
	if string(b) == "-1" {
		return -1, true
	}
	for _, digit := range b {
		if digit < '0' || digit > '9' || n > maxLength {
			return 0, false
		}
		n = n*10 + int64(digit-'0')
	}
	return n, len(b) > 0
}
