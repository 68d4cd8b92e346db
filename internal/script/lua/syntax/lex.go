package syntax

import (
	"fmt"
	"strings"
)

// token is a kind of token: a byte that stands for itself, or one of the following.
type token int

const (
	tokEOF token = iota + 256
	tokName
	tokString
	tokNumber
	tokConcat
	tokDots
	tokEq
	tokGe
	tokLe
	tokNe
	tokAnd
	tokBreak
	tokDo
	tokElse
	tokElseif
	tokEnd
	tokFalse
	tokFor
	tokFunction
	tokIf
	tokIn
	tokLocal
	tokNil
	tokNot
	tokOr
	tokRepeat
	tokReturn
	tokThen
	tokTrue
	tokUntil
	tokWhile
)

var keywords = map[string]token{
	"and":      tokAnd,
	"break":    tokBreak,
	"do":       tokDo,
	"else":     tokElse,
	"elseif":   tokElseif,
	"end":      tokEnd,
	"false":    tokFalse,
	"for":      tokFor,
	"function": tokFunction,
	"if":       tokIf,
	"in":       tokIn,
	"local":    tokLocal,
	"nil":      tokNil,
	"not":      tokNot,
	"or":       tokOr,
	"repeat":   tokRepeat,
	"return":   tokReturn,
	"then":     tokThen,
	"true":     tokTrue,
	"until":    tokUntil,
	"while":    tokWhile,
}

var tokenNames = map[token]string{
	tokEOF: "<eof>", tokName: "<name>", tokString: "<string>", tokNumber: "<number>", tokConcat: "..", tokDots: "...",
	tokEq: "==", tokGe: ">=", tokLe: "<=", tokNe: "~=",
}

func init() {
	for s, t := range keywords {
		tokenNames[t] = s
	}
}

func (t token) String() string {
	if s, ok := tokenNames[t]; ok {
		return s
	}
	if t < 32 || t == 127 {
		return fmt.Sprintf("char(%d)", int(t))
	}
	return string([]byte{byte(t)})
}

// lexer turns source into tokens. Errors are panics of *Error, caught by Parse.
type lexer struct {
	src      string        // the source read so far
	more     func() string // reads more source, "" at the end; nil if src is complete
	parts    strings.Builder
	pos      int
	start    int // offset of the current token
	name     string
	line     int // line number at pos
	lastLine int // line number of the previous token
	tok      token
	str      string
	num      float64
	ahead    bool
	next     lexed
	tokens   int // number of tokens consumed so far
	text     int // total bytes of the string tokens consumed so far
}

type lexed struct {
	tok   token
	str   string
	num   float64
	line  int
	start int
}

// Error says why a chunk does not compile, in Lua's words.
type Error struct{ Text string }

// Error is the text, with the name of the chunk and the line.
func (e *Error) Error() string { return e.Text }

func (l *lexer) fail(msg, near string) {
	text := fmt.Sprintf("%s:%d: %s", l.name, l.line, msg)
	near, _, _ = strings.Cut(near, "\x00")
	if near != "" {
		text += " near '" + near + "'"
	}
	panic(&Error{text})
}

// failHere complains about the current token.
func (l *lexer) failHere(msg string) { l.fail(msg, l.tokenText(l.tok)) }

// tokenText returns the text of a token for error messages, or "" for a NUL.
func (l *lexer) tokenText(t token) string {
	switch t {
	case 0:
		return ""
	case tokString:
		return l.stringText()
	case tokName, tokNumber:
		return l.src[l.start:min(l.pos, len(l.src))]
	}
	return t.String()
}

// stringText returns the current string token with its delimiters, and with its escapes decoded.
func (l *lexer) stringText() string {
	opening := l.src[l.start : l.start+1]
	if opening != "[" {
		return opening + l.str + opening
	}
	signs := l.src[l.start+1:]
	signs = signs[:strings.IndexByte(signs, '[')]
	return "[" + signs + "[" + l.str + "]" + signs + "]"
}

func (l *lexer) advance() {
	l.lastLine = l.line
	l.tokens++
	if l.tok == tokString {
		l.text += len(l.str)
	}
	if l.ahead {
		l.ahead = false
		l.tok, l.str, l.num, l.line, l.start = l.next.tok, l.next.str, l.next.num, l.next.line, l.next.start
		return
	}
	l.tok = l.scan()
	l.has(1) // read one byte ahead, so that load calls its reader as often as in C Lua
}

// peek looks at the token after the current one.
func (l *lexer) peek() token {
	if !l.ahead {
		old := lexed{l.tok, l.str, l.num, l.line, l.start}
		tok := l.scan()
		l.next = lexed{tok, l.str, l.num, l.line, l.start}
		l.tok, l.str, l.num, l.line, l.start = old.tok, old.str, old.num, old.line, old.start
		l.ahead = true
	}
	return l.next.tok
}

// has reports whether n more bytes follow.
func (l *lexer) has(n int) bool {
	for l.pos+n > len(l.src) {
		if l.more == nil {
			return false
		}
		part := l.more()
		if part == "" {
			l.more = nil
		}
		l.parts.WriteString(part)
		l.src = l.parts.String()
	}
	return true
}

func (l *lexer) at(i int) byte {
	if l.has(i + 1) {
		return l.src[l.pos+i]
	}
	return 0
}

func isLetter(c byte) bool { return c|32 >= 'a' && c|32 <= 'z' || c == '_' }
func isDigit(c byte) bool  { return c >= '0' && c <= '9' }

func (l *lexer) newline() {
	c := l.at(0)
	l.pos++
	if d := l.at(0); (d == '\n' || d == '\r') && d != c {
		l.pos++
	}
	l.line++
}

func (l *lexer) scan() token {
	for {
		l.start = l.pos
		if !l.has(1) {
			return tokEOF
		}
		c := l.src[l.pos]
		switch {
		case c == '\n' || c == '\r':
			l.newline()
		case strings.IndexByte(spaces, c) >= 0:
			l.pos++
		case c == '-' && l.at(1) == '-':
			l.comment()
		case isLetter(c):
			for isLetter(l.at(0)) || isDigit(l.at(0)) {
				l.pos++
			}
			l.str = l.src[l.start:l.pos]
			if t, ok := keywords[l.str]; ok {
				return t
			}
			return tokName
		case isDigit(c) || c == '.' && isDigit(l.at(1)):
			return l.number()
		case c == '"' || c == '\'':
			return l.quoted(c)
		case c == '[' && (l.at(1) == '[' || l.at(1) == '='):
			level := l.longLevel()
			if level < 0 {
				l.pos = min(l.pos, len(l.src))
				l.fail("invalid long string delimiter", l.src[l.start:l.pos])
			}
			l.str = l.long(level, "string")
			return tokString
		default:
			return l.symbol(c)
		}
	}
}

func (l *lexer) symbol(c byte) token {
	two := ""
	if strings.IndexByte("=<>~.", c) >= 0 && l.has(2) {
		two = l.src[l.pos : l.pos+2]
	}
	switch two {
	case "==":
		l.pos += 2
		return tokEq
	case ">=":
		l.pos += 2
		return tokGe
	case "<=":
		l.pos += 2
		return tokLe
	case "~=":
		l.pos += 2
		return tokNe
	case "..":
		l.pos += 2
		if l.at(0) == '.' {
			l.pos++
			return tokDots
		}
		return tokConcat
	}
	l.pos++
	return token(c)
}

func (l *lexer) comment() {
	l.pos += 2
	if l.at(0) == '[' {
		if level := l.longLevel(); level >= 0 {
			l.long(level, "comment")
			return
		}
	}
	for l.has(1) && l.src[l.pos] != '\n' && l.src[l.pos] != '\r' {
		l.pos++
	}
}

// longLevel reads "[==[" and returns the number of signs, or -1 if it is something else.
func (l *lexer) longLevel() int {
	l.pos++
	level := 0
	for l.at(0) == '=' {
		l.pos++
		level++
	}
	if l.at(0) != '[' {
		return -1
	}
	l.pos++
	return level
}

func (l *lexer) long(level int, what string) string {
	if c := l.at(0); c == '\n' || c == '\r' {
		l.newline()
	}
	closing := "]" + strings.Repeat("=", level) + "]"
	var b strings.Builder
	for {
		if !l.has(1) {
			l.fail("unfinished long "+what, "<eof>")
		}
		switch c := l.src[l.pos]; {
		case c == '\n' || c == '\r':
			l.newline()
			b.WriteByte('\n')
		case c == ']' && l.at(1) == closing[1] && l.has(len(closing)) && strings.HasPrefix(l.src[l.pos:], closing):
			l.pos += len(closing)
			return b.String()
		default:
			b.WriteByte(c)
			l.pos++
		}
	}
}

func (l *lexer) number() token {
	for isDigit(l.at(0)) || l.at(0) == '.' {
		l.pos++
	}
	if l.at(0)|32 == 'e' || l.at(0) == 0 && l.has(1) { // Lua reads on over a zero byte, here and below
		l.pos++
		if l.at(0) == '+' || l.at(0) == '-' || l.at(0) == 0 && l.has(1) {
			l.pos++
		}
	}
	for isLetter(l.at(0)) || isDigit(l.at(0)) {
		l.pos++
	}
	text := l.src[l.start:l.pos]
	n, ok := ParseNumber(text)
	if !ok {
		l.fail("malformed number", text)
	}
	l.num = n
	return tokNumber
}

var escapes = map[byte]byte{'a': 7, 'b': 8, 'f': 12, 'n': 10, 'r': 13, 't': 9, 'v': 11}

func (l *lexer) quoted(quote byte) token {
	l.pos++
	var b strings.Builder
	for {
		if !l.has(1) {
			l.fail("unfinished string", "<eof>")
		}
		c := l.src[l.pos]
		switch {
		case c == quote:
			l.pos++
			l.str = b.String()
			return tokString
		case c == '\n' || c == '\r':
			l.fail("unfinished string", string(quote)+b.String())
		case c == '\\':
			l.pos++
			l.escape(quote, &b)
		default:
			b.WriteByte(c)
			l.pos++
		}
	}
}

func (l *lexer) escape(quote byte, b *strings.Builder) {
	if !l.has(1) {
		return
	}
	c := l.src[l.pos]
	if e, ok := escapes[c]; ok {
		b.WriteByte(e)
		l.pos++
		return
	}
	switch {
	case c == '\n' || c == '\r':
		l.newline()
		b.WriteByte('\n')
	case isDigit(c):
		n := 0
		for i := 0; i < 3 && isDigit(l.at(0)); i++ {
			n = n*10 + int(l.at(0)-'0')
			l.pos++
		}
		if n > 255 {
			l.fail("escape sequence too large", string(quote)+b.String())
		}
		b.WriteByte(byte(n))
	default:
		b.WriteByte(c)
		l.pos++
	}
}

func (l *lexer) expected(t token) { l.failHere("'" + t.String() + "' expected") }

func (l *lexer) accept(t token) bool {
	if l.tok != t {
		return false
	}
	l.advance()
	return true
}

func (l *lexer) expect(t token) {
	if !l.accept(t) {
		l.expected(t)
	}
}

// close consumes the closing token t. opened and line describe the opening token, for the error message.
func (l *lexer) close(t, opened token, line int) {
	if l.accept(t) {
		return
	}
	if line == l.line {
		l.expected(t)
	}
	l.failHere(fmt.Sprintf("'%s' expected (to close '%s' at line %d)", t, opened, line))
}

func (l *lexer) nameToken() string {
	if l.tok != tokName {
		l.expected(tokName)
	}
	s := strings.Clone(l.str) // so that the name does not keep the whole source alive
	l.advance()
	return s
}
