package expr

import "strings"

// lexer cuts an expression into tokens. A token's first byte tells its kind.
type lexer struct {
	src    string
	token  string // "" at the end
	offset int    // start of the last token in src
	end    int
	word   string // the last non-operator token, for error messages
}

func isDigit(c byte) bool  { return '0' <= c && c <= '9' }
func isLetter(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' }
func isWord(c byte) bool   { return isDigit(c) || isLetter(c) || c == '_' || c >= 0x80 }
func isQuote(c byte) bool  { return c == '"' || c == '\'' }

func (l *lexer) at(i int) byte {
	if i < len(l.src) {
		return l.src[i]
	}
	return 0
}

// skip returns the end of a run of bytes that fit or are escaped.
func (l *lexer) skip(i int, fits func(byte) bool) int {
	for ; i < len(l.src); i++ {
		if escapes(l.src[i:]) {
			i++
		} else if !fits(l.src[i]) {
			break
		}
	}
	return i
}

// escapes reports whether s begins with a backslash that protects the next byte. Before a letter, a digit or a byte
// outside ASCII, a backslash stands for itself.
func escapes(s string) bool { return len(s) > 1 && s[0] == '\\' && (!isWord(s[1]) || s[1] == '_') }

// numberEnd returns the end of the number at i. An "e" belongs to it only if an exponent follows.
func (l *lexer) numberEnd(i int) int {
	i = l.skip(i, isDigit)
	if l.at(i) == '.' {
		i = l.skip(i+1, isDigit)
	}
	digits := i + 1
	if l.at(digits) == '-' || l.at(digits) == '+' {
		digits++
	}
	if l.at(i)|0x20 == 'e' && isDigit(l.at(digits)) {
		return l.skip(digits, isDigit)
	}
	return i
}

// next moves to the next token: a number, a name, a quoted string or an operator. It never fails. Any other byte, and a
// quote that is not closed, is a token of its own, which the parser then refuses.
func (l *lexer) next() {
	i := l.skip(l.end, func(c byte) bool { return c <= ' ' })
	if i == len(l.src) {
		l.token = ""
		return
	}
	l.offset, l.end = i, i+1
	switch c := l.src[i]; {
	case isDigit(c) || c == '.' && isDigit(l.at(i+1)):
		l.end = l.numberEnd(i)
	case c == '@' || c == '$' || isLetter(c):
		l.end = l.skip(i+1, isWord)
	case isQuote(c):
		if end := l.skip(i+1, func(b byte) bool { return b != c }); end < len(l.src) {
			l.end = end + 1
		}
	default:
		if end := min(i+2, len(l.src)); operators[l.src[i:end]].eval != nil {
			l.end = end
		}
		l.token = l.src[i:l.end]
		return
	}
	l.token = l.src[i:l.end]
	l.word = strings.TrimLeft(l.token, "@$")
}

func unescape(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if escapes(s[i:]) {
			i++
		}
		b.WriteByte(s[i])
	}
	return b.String()
}
