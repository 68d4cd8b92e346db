package jsondoc

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"sigrun/internal/ds/dict"
)

const (
	// MaxDepth is how many containers may be nested in a value.
	MaxDepth = 127
	// MaxLenientDepth replaces it for what another server has accepted. Older ones limit
	// each value that is added, but not the document.
	MaxLenientDepth = 4096
)

// ErrEncoding is the error for text that is not UTF-8.
var ErrEncoding = errors.New("invalid UTF-8")

// SyntaxError describes malformed text in the words of RedisJSON.
type SyntaxError struct {
	What         string
	Line, Column int // from 1; the column counts bytes
}

// Error implements error.
func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s at line %d column %d", e.What, e.Line, e.Column)
}

// Parser makes values on the Go heap, from text (RFC 8259) or from scalars. They are valid
// until Reset or Parse. The zero value is ready for use.
type Parser struct {
	// Lenient accepts MaxLenientDepth, and ignores text after the value.
	Lenient bool

	out       []byte
	text      []byte
	pos       int
	err       error
	hashes    []uint64 // of the names in the objects that are open
	unescaped []byte
}

// Reset invalidates all values and reuses their memory.
func (p *Parser) Reset() {
	p.out, p.hashes, p.unescaped = recycle(p.out), recycle(p.hashes), recycle(p.unescaped)
}

// Parse is Reset and Add.
func (p *Parser) Parse(text []byte) (Value, error) {
	p.Reset()
	return p.Add(text)
}

// DepthLimit is how many containers p lets a value nest.
func (p *Parser) DepthLimit() int {
	if p.Lenient {
		return MaxLenientDepth
	}
	return MaxDepth
}

// Add parses text, which it does not keep. Of members with the same name, the first gives
// the position and the last the value. The error is ErrEncoding or a *SyntaxError.
func (p *Parser) Add(text []byte) (Value, error) {
	if !utf8.Valid(text) {
		return Value{}, ErrEncoding
	}
	start := len(p.out)
	p.out, p.text, p.pos, p.err = slices.Grow(p.out, len(text)), text, 0, nil
	if p.value(p.DepthLimit()) {
		p.peek()
		switch {
		case p.pos < len(text) && !p.Lenient:
			p.fail("trailing characters")
		case uint64(len(p.out)-start) > math.MaxUint32:
			p.fail("value too large")
		}
	}
	p.text = nil
	if p.err != nil {
		return Value{}, p.err
	}
	return Value{item: p.out[start:]}, nil
}

// Int makes an Int.
func (p *Parser) Int(n int64) Value { return p.added(appendInt(p.out, n)) }

// Float makes a Float of a finite f.
func (p *Parser) Float(f float64) Value { return p.added(appendFloat(p.out, f)) }

// String makes a String with a copy of s, which is UTF-8.
func (p *Parser) String(s []byte) Value { return p.added(appendString(p.out, s)) }

// Bool makes a Bool.
func (p *Parser) Bool(b bool) Value {
	if b {
		return p.added(append(p.out, tagTrue))
	}
	return p.added(append(p.out, tagFalse))
}

func (p *Parser) added(out []byte) (v Value) {
	v.item, p.out = out[len(p.out):], out
	return v
}

// fail blames the byte at pos. It returns false, as all parsing methods do after an error.
func (p *Parser) fail(what string) bool {
	read := p.text[:min(p.pos+1, len(p.text))]
	p.err = &SyntaxError{what, 1 + bytes.Count(read, []byte{'\n'}), len(read) - 1 - bytes.LastIndexByte(read, '\n')}
	return false
}

// failIn is fail, unless the text has ended inside a part.
func (p *Parser) failIn(part, what string) bool {
	if p.pos >= len(p.text) {
		what = "EOF while parsing " + part
	}
	return p.fail(what)
}

// peek skips white space and returns the next byte, or 0 at the end.
func (p *Parser) peek() byte {
	for ; p.pos < len(p.text); p.pos++ {
		if c := p.text[p.pos]; c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

// take consumes the next byte if it is c.
func (p *Parser) take(c byte) bool {
	if p.pos < len(p.text) && p.text[p.pos] == c {
		p.pos++
		return true
	}
	return false
}

func (p *Parser) value(depth int) bool {
	switch c := p.peek(); {
	case c == '"':
		_, ok := p.string()
		return ok
	case c == '-' || isDigit(c):
		return p.number()
	case c == '{':
		return p.container(&objectSyntax, depth)
	case c == '[':
		return p.container(&arraySyntax, depth)
	case c == 't':
		return p.word("true", tagTrue)
	case c == 'f':
		return p.word("false", tagFalse)
	case c == 'n':
		return p.word("null", tagNull)
	}
	return p.failIn("a value", "expected value")
}

func (p *Parser) word(word string, tag byte) bool {
	for i := range len(word) {
		if !p.take(word[i]) {
			return p.failIn("a value", "expected ident")
		}
	}
	p.out = append(p.out, tag)
	return true
}

type containerSyntax struct {
	kind           Kind
	end            byte
	part, expected string
}

var (
	arraySyntax  = containerSyntax{Array, ']', "a list", "expected `,` or `]`"}
	objectSyntax = containerSyntax{Object, '}', "an object", "expected `,` or `}`"}
)

func (p *Parser) container(s *containerSyntax, depth int) bool {
	if depth == 0 {
		return p.fail("recursion limit exceeded")
	}
	start, names, items := len(p.out), len(p.hashes), 0
	p.out = append(p.out, make([]byte, longHead)...)
	for p.pos++; p.peek() != s.end; items++ {
		if p.pos == len(p.text) || items > 0 && !p.take(',') {
			return p.failIn(s.part, s.expected)
		}
		if p.peek() == s.end {
			return p.fail("trailing comma")
		}
		if s.kind == Object && !p.name() || !p.value(depth-1) {
			return false
		}
	}
	p.pos++
	run := p.out[start+longHead:]
	if s.kind == Object {
		items *= 2
		if repeats(p.hashes[names:]) {
			// Each level copies all below it. No dump has repeats, and no command is this deep.
			all := items
			run, items = withoutRepeats(run)
			if items < all && p.DepthLimit()-depth > MaxDepth {
				return p.fail("recursion limit exceeded")
			}
		}
		p.hashes = p.hashes[:names]
	}
	p.out = append(appendHead(p.out[:start], s.kind, len(run), items), run...) // moves no long run
	return true
}

func (p *Parser) name() bool {
	if p.peek() != '"' {
		return p.failIn("a value", "key must be a string")
	}
	name, ok := p.string()
	if !ok {
		return false
	}
	p.hashes = append(p.hashes, dict.Hash(name))
	p.peek()
	return p.take(':') || p.failIn("an object", "expected `:`")
}

// repeats reports whether a hash occurs twice. It may overwrite them.
func repeats(hashes []uint64) bool {
	if len(hashes) > 64 {
		slices.Sort(hashes)
		return len(slices.Compact(hashes)) < len(hashes)
	}
	var seen uint64
	for i, h := range hashes {
		if seen>>(h%64)&1 != 0 && slices.Contains(hashes[:i], h) {
			return true
		}
		seen |= 1 << (h % 64)
	}
	return false
}

// withoutRepeats returns a copy of an object's run in which each name occurs once.
func withoutRepeats(run []byte) (_ []byte, items int) {
	var members [][]byte
	positions := map[string]int{}
	for len(run) > 0 {
		name, member := run[:sizeOf(run)], run[:offsetOf(run, 2)]
		if i, ok := positions[string(name)]; ok {
			members[i] = member
		} else {
			positions[string(name)] = len(members)
			members = append(members, member)
		}
		run = run[len(member):]
	}
	return bytes.Join(members, nil), 2 * len(members)
}
