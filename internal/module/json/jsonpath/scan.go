package jsonpath

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"sigrun/internal/module/json/jsondoc"
)

// SyntaxError describes a malformed path in the words of RedisJSON.
type SyntaxError struct {
	Path     string // the path in JSONPath syntax
	Offset   int    // in bytes
	Expected string
}

// Error implements error.
func (e *SyntaxError) Error() string {
	marked := e.Path + " <<<<----"
	if e.Offset < len(e.Path) {
		marked = e.Path[:e.Offset] + " ---->>>> " + e.Path[e.Offset:]
	}
	const format = `Error occurred on position %d, "%s", expected one of the following: %s.`
	return fmt.Sprintf(format, e.Offset, marked, e.Expected)
}

// Some values of SyntaxError.Expected.
const (
	wantEnd      = "EOI, '..'"
	wantName     = "<string>, '*'"
	wantSelector = "'<string>[,<string>,...]', '<number>', ['start:end:steps'], '*'"
	wantString   = "<string in UTF-8 with the escapes of JSON>"
	wantOperand  = "<JSON value>, <query>, <function>"
	wantValue    = "<value> in place of a test"
	wantQuery    = "<query> in place of a literal"
	wantOperator = "<comparison>"
)

// scanner reads the tokens of a path.
//
// After an error it jumps to the end of the text, where every rule of the grammar returns at once. So no method has to
// check for errors, and the first one is kept.
type scanner struct {
	text []byte
	pos  int
	err  error

	oldSyntax bool // see Path.ResetOld
}

func (s *scanner) stop(err error) {
	s.pos = len(s.text)
	if s.err == nil {
		s.err = err
	}
}

func (s *scanner) fail(expected string) { s.failAt(s.pos, expected) }

func (s *scanner) failAt(offset int, expected string) {
	err := s.err
	if err == nil {
		err = &SyntaxError{Path: string(s.text), Offset: offset, Expected: expected}
	}
	s.stop(err)
}

// byteAt returns the byte at an offset, or 0 at the end.
func (s *scanner) byteAt(offset int) byte {
	if offset < len(s.text) {
		return s.text[offset]
	}
	return 0
}

// peek skips blanks and returns the next byte, or 0 at the end.
func (s *scanner) peek() byte {
	for ; s.pos < len(s.text); s.pos++ {
		if c := s.text[s.pos]; !isBlank(c) {
			return c
		}
	}
	return 0
}

// take skips blanks, and consumes token if it comes next.
func (s *scanner) take(token string) bool {
	if s.peek() != token[0] || len(token) > 1 && !bytes.HasPrefix(s.text[s.pos:], []byte(token)) {
		return false
	}
	s.pos += len(token)
	return true
}

func (s *scanner) expect(token string) {
	if !s.take(token) {
		s.fail("'" + token + "'")
	}
}

// isBlank decides most bytes with its first comparison.
func isBlank(c byte) bool { return c <= ' ' && (c == ' ' || c == '\t' || c == '\n' || c == '\r') }

func isDigit(c byte) bool { return c-'0' < 10 }

func isLetter(c byte) bool { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' }

func isQuote(c byte) bool { return c == '"' || c == '\'' }

func isWordChar(c byte) bool { return isLetter(c) || isDigit(c) || c == '_' || c >= utf8.RuneSelf }

// isNameChar says which bytes may occur in a name without quotes. RedisJSON or valkey-json allow the punctuation.
var isNameChar = func() (table [256]bool) {
	for c := range table {
		table[c] = isWordChar(byte(c)) || strings.ContainsRune("-`~+#%$^/:@", rune(c))
	}
	return table
}()

// span returns the bytes from pos on that belong to a class. It does not consume them.
func (s *scanner) span(class func(byte) bool) []byte {
	end := s.pos
	for end < len(s.text) && class(s.text[end]) {
		end++
	}
	return s.text[s.pos:end]
}

// peekWord skips blanks, and returns the letters, digits and underscores that come next.
func (s *scanner) peekWord() []byte {
	s.peek()
	return s.span(isWordChar)
}

// atCall reports whether a word and a parenthesis come next.
func (s *scanner) atCall() bool {
	word := s.peekWord()
	after := scanner{text: s.text, pos: s.pos + len(word)}
	return len(word) > 0 && after.peek() == '('
}

// name consumes a name without quotes. A tilde at its end is an operator, and no part of it.
func (s *scanner) name() []byte {
	name := s.span(func(c byte) bool { return isNameChar[c] })
	for !s.oldSyntax && len(name) > 1 && name[len(name)-1] == '~' {
		name = name[:len(name)-1]
	}
	if len(name) == 0 || !utf8.Valid(name) {
		s.fail(wantName)
		return nil
	}
	s.pos += len(name)
	return name
}

// maxIndex lies beyond the end of any array, and -maxIndex before its start.
const maxIndex = math.MaxInt32

// integer consumes an integer, if one comes next, and clamps it to ±maxIndex.
func (s *scanner) integer() (_ int, ok bool) {
	sign := 1
	if s.peek() == '-' && isDigit(s.byteAt(s.pos+1)) {
		sign = -1
		s.pos++
	}
	if s.byteAt(s.pos) == '0' { // a leading zero is the whole number
		s.pos++
		return 0, true
	}

	digits := s.span(isDigit)
	var n int64
	for _, c := range digits {
		n = min(10*n+int64(c-'0'), maxIndex)
	}
	s.pos += len(digits)
	return sign * int(n), len(digits) > 0
}

// string consumes the string at pos, and returns its content. Without escapes, that is a view of the text.
func (s *scanner) string() []byte {
	start := s.pos
	content, _, closed := bytes.Cut(s.text[start+1:], s.text[start:start+1])
	if closed && bytes.IndexByte(content, '\\') < 0 && utf8.Valid(content) {
		s.pos += len(content) + len(`""`)
		return content
	}

	v, err := new(jsondoc.Parser).Parse(s.appendString(nil))
	if err != nil {
		s.failAt(start, wantString)
		return nil
	}
	return v.Bytes()
}

// appendString consumes the string at pos, and appends it as JSON text. That text is invalid if the string is.
// Like RedisJSON, it accepts control characters without an escape.
func (s *scanner) appendString(dst []byte) []byte {
	quote := s.text[s.pos]
	dst = append(dst, '"')
	for s.pos++; s.pos < len(s.text); s.pos++ {
		c, next := s.text[s.pos], s.byteAt(s.pos+1)
		switch {
		case c == quote:
			s.pos++
			return append(dst, '"')
		case c == '\\' && next == quote:
			dst = appendEscaped(dst, quote)
			s.pos++
		case c == '\\' && (isQuote(next) || next == 0): // only the string's own kind of quote has an escape
			s.fail(wantString)
			return dst
		case c == '\\':
			dst = append(dst, c, next)
			s.pos++
		case c == '"' || c < ' ':
			dst = appendEscaped(dst, c)
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

func appendEscaped(dst []byte, c byte) []byte { return fmt.Appendf(dst, `\u%04x`, c) }

// maxLiteralMembers limits the objects in a literal. They have no index, so comparing two takes quadratic time.
const maxLiteralMembers = 1024

// literal consumes a JSON value, whose strings may have either kind of quotes. After an error it returns the JSON value
// false.
func (s *scanner) literal() jsondoc.Value {
	values := new(jsondoc.Parser) // a value lives in the memory of its parser
	start := s.pos
	var text []byte
	switch c := s.peek(); {
	case isQuote(c):
		return values.String(s.string())
	case c == '[' || c == '{':
		text = s.container()
	default:
		text = s.scalar()
	}

	v, err := values.Add(text)
	if err != nil {
		s.failAt(start, wantOperand)
		return values.Bool(false)
	}
	return v
}

// scalar consumes what may be a number, true, false or null.
func (s *scanner) scalar() []byte {
	start := s.pos
	s.take("-")
	s.pos += len(s.span(isWordChar))
	s.continueNumber(".")
	if read := s.text[start:s.pos]; bytes.HasSuffix(read, []byte("e")) || bytes.HasSuffix(read, []byte("E")) {
		s.continueNumber("+-")
	}
	return s.text[start:s.pos]
}

// continueNumber consumes one of the separators and a word, if that word starts with a digit.
func (s *scanner) continueNumber(separators string) {
	if strings.IndexByte(separators, s.byteAt(s.pos)) >= 0 && isDigit(s.byteAt(s.pos+1)) {
		s.pos++
		s.pos += len(s.span(isWordChar))
	}
}

// container consumes what may be an array or an object, and returns it as JSON text.
func (s *scanner) container() (text []byte) {
	depth, members := 0, 0
	for s.pos < len(s.text) && (depth > 0 || text == nil) {
		c := s.text[s.pos]
		switch c {
		case '"', '\'':
			text = s.appendString(text)
			continue
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		case ':':
			members++
		}
		text = append(text, c)
		s.pos++
	}
	if members > maxLiteralMembers {
		s.stop(ErrTooComplex)
	}
	return text
}
