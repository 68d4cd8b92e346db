package jsondoc

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

const (
	// MaxDepth is how many containers may be nested in a value.
	MaxDepth = 127
	// MaxLenientDepth is the limit for what another server has accepted. Older servers limit the depth of each value
	// that is added, but not that of the document.
	MaxLenientDepth = 4096
)

// ErrEncoding is the error for text that is not UTF-8.
var ErrEncoding = errors.New("invalid UTF-8")

// SyntaxError describes malformed text in the words of RedisJSON, which clients may depend on.
type SyntaxError struct {
	What         string
	Line, Column int // from 1; the column counts bytes
}

// Error implements error.
func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s at line %d column %d", e.What, e.Line, e.Column)
}

// Parser makes values on the Go heap, from JSON text (RFC 8259) or from scalars. They are valid until Reset or Parse.
// The zero value is ready for use.
//
// It parses by recursive descent, and writes the packed items as it goes.
type Parser struct {
	// Lenient accepts MaxLenientDepth, text after the value, and numbers that are too large for ArrayPrecision.
	Lenient bool
	// LowerDepth, unless it is 0, takes the place of MaxDepth if it is lower.
	LowerDepth int
	// ArrayPrecision is the format to which the numbers in arrays are rounded. As in Redis, that ends at an array's
	// first element of another kind.
	ArrayPrecision Precision

	reserve   func(n, total int) bool // see ParseInto
	reserveAt int                     // the length of out at which reserve is called next

	out []byte // the items of all values since the last Reset

	text []byte
	pos  int // offset of the next byte in text
	err  error

	hashes    []uint64 // hashes of the member names in all open objects, to detect duplicates
	unescaped []byte   // the content of the current string, if it has escapes
}

// Reset invalidates all values and reuses their memory.
func (p *Parser) Reset() {
	p.out = recycle(p.out)
	p.hashes = recycle(p.hashes)
	p.unescaped = recycle(p.unescaped)
}

// Size is the number of bytes that the values of p take.
func (p *Parser) Size() int { return len(p.out) }

// Truncate invalidates the values that were made since Size returned size, and reuses their memory.
func (p *Parser) Truncate(size int) { p.out = p.out[:size] }

// Parse is Reset followed by Add.
func (p *Parser) Parse(text []byte) (Value, error) {
	p.Reset()
	return p.Add(text)
}

// ParseInto is like Parse, but makes the value in buf, if that has the capacity. It is valid as long as buf is. After
// each reserveStep bytes, ParseInto calls reserve with about how many more it will write before the next call, and
// with an estimate of the value's total size. It fails if reserve returns false.
func (p *Parser) ParseInto(buf, text []byte, reserve func(n, total int) bool) (Value, error) {
	own := p.out
	defer func() { p.out, p.reserve = own, nil }()
	p.out, p.reserve, p.reserveAt = buf[:0], reserve, reserveStep
	return p.Add(text)
}

const reserveStep = 1 << 20

// reserveRest calls p.reserve for the rest of the text, because that may be a single string.
func (p *Parser) reserveRest() bool {
	p.reserveAt = len(p.out) + reserveStep
	growth := float64(len(p.out)) / float64(p.pos)
	total := int(growth * float64(len(p.text)))
	return p.reserve(max(len(p.text)-p.pos, reserveStep), total) || p.fail("no memory")
}

// DepthLimit is how many containers p lets a value nest.
func (p *Parser) DepthLimit() int {
	if p.Lenient {
		return MaxLenientDepth
	}
	return min(cmp.Or(p.LowerDepth, MaxDepth), MaxDepth)
}

// Add parses text, and leaves the earlier values valid. It keeps no view of text. If an object has a name twice, the
// first member gives the position and the last one the value. The error is ErrEncoding or a *SyntaxError.
func (p *Parser) Add(text []byte) (Value, error) {
	if !utf8.Valid(text) {
		return Value{}, ErrEncoding
	}
	start := len(p.out)
	p.out = slices.Grow(p.out, len(text))
	p.text = text
	p.pos = 0
	p.err = nil

	if p.value(p.DepthLimit()) {
		p.peek() // skips white space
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

// Array makes an Array. Elements may be views of one document, and then the array is valid only as long as they are.
func (p *Parser) Array(elements []Value) Value {
	var space *offheap.Space
	size := 0
	for _, element := range elements {
		space = cmp.Or(space, element.space)
		size += len(element.item)
	}

	out := appendHead(p.out, Array, size, len(elements))
	for _, element := range elements {
		out = append(out, element.item...)
	}
	return Value{p.added(out).item, space}
}

// added sets p.out to out, which is p.out with one item appended, and returns that item.
func (p *Parser) added(out []byte) Value {
	v := Value{item: out[len(p.out):]}
	p.out = out
	return v
}

// fail records an error at the current byte. It returns false, as all parsing methods do after an error.
func (p *Parser) fail(what string) bool {
	read := p.text[:min(p.pos+1, len(p.text))]
	lineStart := bytes.LastIndexByte(read, '\n') + 1
	p.err = &SyntaxError{
		What:   what,
		Line:   1 + bytes.Count(read, []byte{'\n'}),
		Column: len(read) - lineStart,
	}
	return false
}

// failIn is like fail. But at the end of the text, it reports instead which construct is unfinished.
func (p *Parser) failIn(construct, what string) bool {
	if p.pos >= len(p.text) {
		what = "EOF while parsing " + construct
	}
	return p.fail(what)
}

// peek skips white space and returns the next byte, or 0 at the end.
func (p *Parser) peek() byte {
	for ; p.pos < len(p.text); p.pos++ {
		if c := p.text[p.pos]; !isSpace(c) {
			return c
		}
	}
	return 0
}

// isSpace decides most bytes with its first comparison.
func isSpace(c byte) bool { return c <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r') }

// take consumes the next byte if it is c.
func (p *Parser) take(c byte) bool {
	if p.pos < len(p.text) && p.text[p.pos] == c {
		p.pos++
		return true
	}
	return false
}

// value parses a value in which depth containers may be nested.
func (p *Parser) value(depth int) bool {
	switch c := p.peek(); {
	case c == '"':
		_, ok := p.string()
		return ok
	case startsNumber(c):
		if p.pos > 0 && p.text[p.pos-1] == markEnd {
			return p.markedNumber()
		}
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

// containerSyntax is what distinguishes arrays from objects for the parser.
type containerSyntax struct {
	kind Kind
	end  byte

	// Phrases for error messages.
	construct string
	expected  string
}

var (
	arraySyntax  = containerSyntax{Array, ']', "a list", "expected `,` or `]`"}
	objectSyntax = containerSyntax{Object, '}', "an object", "expected `,` or `}`"}
)

const tooDeep = "recursion limit exceeded"

// container parses the array or object that starts at pos.
func (p *Parser) container(s *containerSyntax, depth int) bool {
	if depth == 0 {
		return p.fail(tooDeep)
	}
	start := len(p.out)
	firstHash := len(p.hashes)
	p.out = append(p.out, make([]byte, longHead)...) // the head is not known yet
	p.pos++

	items := 0
	rounds := s.kind == Array && p.ArrayPrecision != Unrounded
	for ; p.peek() != s.end; items++ {
		if p.pos == len(p.text) || items > 0 && !p.take(',') {
			return p.failIn(s.construct, s.expected)
		}
		if p.peek() == s.end {
			return p.fail("trailing comma")
		}
		if p.reserve != nil && len(p.out) > p.reserveAt && !p.reserveRest() {
			return false
		}
		if s.kind == Object && !p.name() {
			return false
		}
		rounds = rounds && startsNumber(p.peek())
		if rounds && !p.roundedNumber() || !rounds && !p.value(depth-1) {
			return false
		}
	}
	p.pos++

	run := p.out[start+longHead:]
	if s.kind == Object {
		items *= 2
		if hasDuplicate(p.hashes[firstHash:]) {
			// Removing duplicates copies the whole object, so doing it on thousands of levels would take quadratic
			// time. No dump has duplicates, and no command is nested that deeply.
			parsed := items
			run, items = withoutDuplicates(run)
			if items < parsed && p.DepthLimit()-depth > MaxDepth {
				return p.fail(tooDeep)
			}
		}
		p.hashes = p.hashes[:firstHash]
	}

	// A long run is in its place already. A short one moves up to its shorter head.
	p.out = appendHead(p.out[:start], s.kind, len(run), items)
	p.out = append(p.out, run...)
	return true
}

// name parses the name of a member and the colon after it.
func (p *Parser) name() bool {
	if p.peek() != '"' {
		return p.failIn("a value", "key must be a string")
	}
	name, ok := p.string()
	if !ok {
		return false
	}
	p.hashes = append(p.hashes, dict.Hash(name))

	if p.peek() != ':' {
		return p.failIn("an object", "expected `:`")
	}
	p.pos++
	return true
}

// hasDuplicate reports whether a hash occurs twice. It may overwrite the hashes.
func hasDuplicate(hashes []uint64) bool {
	const filterBits = 64
	if len(hashes) > filterBits {
		slices.Sort(hashes)
		return len(slices.Compact(hashes)) < len(hashes)
	}

	// A Bloom filter of one word spares most of the searches.
	var filter uint64
	for i, h := range hashes {
		bit := uint64(1) << (h % filterBits)
		if filter&bit != 0 && slices.Contains(hashes[:i], h) {
			return true
		}
		filter |= bit
	}
	return false
}

// withoutDuplicates returns a copy of an object's run in which each name occurs once.
func withoutDuplicates(run []byte) (_ []byte, items int) {
	var members [][]byte
	positions := map[string]int{}
	for len(run) > 0 {
		name := run[:itemSize(run)]
		member := run[:offsetOf(run, 2)]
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
