package query

import (
	"strings"
	"unicode/utf8"
)

type tokenKind uint8

const (
	tokEnd tokenKind = iota
	tokOr
	tokOpen
	tokClose
	tokOpenBrace
	tokCloseBrace
	tokOpenBracket
	tokCloseBracket
	tokColon
	tokSemicolon
	tokMinus
	tokTilde
	tokStar
	tokPercent
	tokQuote
	tokArrow
	tokCompare
	tokWord
	tokStopWord // dialect 1 only
	tokNumber
	tokQuoted
	tokField
	tokParam
	tokAffix
	tokStray // punctuation that means nothing, where only a number may follow
	tokenKinds
)

// punctuation has the bytes of the tokens from tokOr to tokQuote.
const punctuation = `|(){}[]:;-~*%"`

type token struct {
	kind     tokenKind
	affix    Kind // for tokAffix: Prefix, Suffix, Infix or Wildcard
	param    bool // text names a parameter
	pos, end int

	inBrackets   bool // the next token is inside [...]
	beforeNumber bool // the next token is in a numeric context, not in free text

	// text is without quotes, stars and other marks. Punctuation keeps the text of the token before
	// it, because that is what syntax errors show.
	text string
}

// lexer takes the longest token at each position. In free text it skips meaningless punctuation, as the document
// tokenizer does. Before a number it does not, because that would change the value.
//
// It keeps no position. The parser asks for the token after a given one, so it can look ahead or go back by keeping a
// token. after calls scan, which tries the tokens with a mark of their own (w'…', @field, =>, comparisons), then an
// operand with its stars, and last a single byte of punctuation.
type lexer struct {
	src           string
	sinceDialect2 bool // the dialect is 2 or later
	atNumber      bool // beforeNumber of the previous token
}

func isDigit(c byte) bool  { return '0' <= c && c <= '9' }
func isLetter(c byte) bool { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' }
func isSpace(c byte) bool  { return c == ' ' || '\t' <= c && c <= '\r' }

func isWordByte(c byte) bool { return isLetter(c) || isDigit(c) || c == '_' || c >= utf8.RuneSelf }

// isEscapable reports whether a backslash before c is an escape: before anything but ASCII letters, digits and control
// characters.
func isEscapable(c byte) bool {
	const del = 0x7f
	return isSpace(c) || c > ' ' && c != del && !isLetter(c) && !isDigit(c)
}

func (l *lexer) at(i int) byte {
	if i < len(l.src) {
		return l.src[i]
	}
	return 0
}

// wordEnd and the following methods return the end of what begins at i, or i if nothing does.
func (l *lexer) wordEnd(i int) int {
	for {
		if l.at(i) == '\\' && isEscapable(l.at(i+1)) {
			i++
		} else if !isWordByte(l.at(i)) {
			return i
		}
		i++
	}
}

func (l *lexer) digitsEnd(i int) int {
	for isDigit(l.at(i)) {
		i++
	}
	return i
}

// blanksStart returns the start of the white space that ends at i.
func (l *lexer) blanksStart(i int) int {
	for i > 0 && isSpace(l.src[i-1]) {
		i--
	}
	return i
}

func (l *lexer) signEnd(i int) int {
	if l.at(i) == '-' || l.at(i) == '+' {
		return i + 1
	}
	return i
}

// isRangeDot reports whether i is at one of the dots in a range such as 0..5, neither of which is a decimal point.
func (l *lexer) isRangeDot(i int) bool {
	return l.at(i) == '.' && (l.at(i+1) == '.' || i > 0 && l.at(i-1) == '.')
}

// numberEnd takes "inf" or a decimal number, with an optional sign. In a text, a point counts only between digits, and
// dialect 1 has no plus sign before digits.
func (l *lexer) numberEnd(i int) int {
	first := l.signEnd(i)
	infEnd := first + len("inf")
	if strings.EqualFold(l.src[first:min(infEnd, len(l.src))], "inf") && !isWordByte(l.at(infEnd)) {
		return infEnd
	}
	end := l.digitsEnd(first)
	if l.at(end) == '.' && !l.isRangeDot(end) {
		hasWhole, hasFraction := end > first, isDigit(l.at(end+1))
		continuesOperand := i > 0 && i == end && isWordByte(l.at(i-1)) // as the second point of 0.1.5 does
		if hasWhole && hasFraction || l.atNumber && (hasWhole || hasFraction) && !continuesOperand {
			end = l.digitsEnd(end + 1)
		}
	}
	skipsPlus := l.at(i) == '+' && !l.sinceDialect2 && !l.atNumber
	if end == first || skipsPlus {
		return i
	}
	hasE := l.at(end) == 'e' || l.at(end) == 'E'
	if exp := l.signEnd(end + 1); hasE && l.digitsEnd(exp) > exp {
		end = l.digitsEnd(exp)
	}
	return end
}

// quotedEnd takes a text with both its quotes. Dialect 1 has no such token: there the parser puts a phrase together.
func (l *lexer) quotedEnd(i int, quote byte) int {
	escaped := quote == '\'' && i > 0 && l.at(i-1) == '\\'
	if !l.sinceDialect2 || l.at(i) != quote || escaped {
		return i
	}
	for j := i + 1; j < len(l.src); j++ {
		if l.src[j] == '\\' {
			j++
		} else if l.src[j] == quote {
			return j + 1
		}
	}
	return i
}

// operand reads a word, a number, a parameter or a quoted text. Otherwise the kind is tokEnd.
func (l *lexer) operand(i int) token {
	word, number := l.wordEnd(i), l.numberEnd(i)
	quoted := l.quotedEnd(i, '"')
	if i == 0 || !isWordByte(l.at(i-1)) { // not an apostrophe
		quoted = max(quoted, l.quotedEnd(i, '\''))
	}
	switch {
	case quoted == i+len(`""`):
		return token{kind: tokWord, end: quoted}
	case quoted > i:
		return token{kind: tokQuoted, end: quoted, text: l.src[i+1 : quoted-1]}
	case number > i && number >= word:
		return token{kind: tokNumber, end: number, text: l.src[i:number]}
	case word > i:
		return token{kind: tokWord, end: word, text: l.src[i:word]}
	case l.at(i) == '$' && l.wordEnd(i+1) > i+1:
		end := l.wordEnd(i + 1)
		return token{kind: tokParam, param: true, end: end, text: l.src[i+1 : end]}
	}
	return token{}
}

// affixed reads an operand with the stars around it.
func (l *lexer) affixed(i int) token {
	before := l.at(i) == '*'
	if before {
		i++
	}
	t := l.operand(i)
	after := l.at(t.end) == '*'
	takesStars := t.kind != tokEnd && (!t.param || l.sinceDialect2)
	hasStars := before || after
	if !takesStars || !hasStars {
		return t
	}

	t.kind = tokAffix
	switch {
	case before && after:
		t.affix = Infix
	case after:
		t.affix = Prefix
	default:
		t.affix = Suffix
	}
	if after {
		t.end++
	}
	return t
}

// scan reads the token at i. Its kind is tokEnd if the byte there means nothing.
func (l *lexer) scan(i int, prev *token) token {
	c := l.src[i]
	switch {
	case c == 'w' && l.quotedEnd(i+1, '\'') > i+len("w''"):
		t := token{kind: tokAffix, affix: Wildcard, end: l.quotedEnd(i+1, '\'')}
		t.text, t.param = strings.CutPrefix(l.src[i+2:t.end-1], "$")
		return t
	case c == '@' && l.wordEnd(i+1) > i+1:
		end := l.wordEnd(i + 1)
		return token{kind: tokField, end: end, text: l.src[i+1 : end]}
	case c == '=' && l.at(i+1) == '>':
		return token{kind: tokArrow, end: i + 2, text: l.src[i+1 : min(i+3, len(l.src))]}
	case l.sinceDialect2 && prev.kind == tokField:
		for _, op := range []string{"==", "!=", "<=", ">=", "<", ">"} {
			if strings.HasPrefix(l.src[i:], op) && l.blanksStart(i) <= prev.end {
				return token{kind: tokCompare, end: i + len(op), text: prev.text}
			}
		}
	}
	if t := l.affixed(i); t.kind != tokEnd {
		return t
	}
	if n := strings.IndexByte(punctuation, c); n >= 0 {
		return token{kind: tokOr + tokenKind(n), end: i + 1, text: prev.text}
	}
	separatesNumbers := isSpace(c) || c == ',' || c == '+' || l.isRangeDot(i)
	if l.atNumber && !separatesNumbers {
		return token{kind: tokStray, end: i + 1, text: l.src[i : i+1]}
	}
	return token{}
}

// follow sets t's context flags, inBrackets and beforeNumber, from the previous token.
func (t *token) follow(prev *token) {
	t.inBrackets = t.kind == tokOpenBracket || prev.inBrackets && t.kind != tokCloseBracket
	endsAttributeName := t.kind == tokColon && prev.kind == tokParam
	isSign := t.kind == tokMinus && prev.beforeNumber
	t.beforeNumber = t.inBrackets || t.kind == tokCompare || endsAttributeName || isSign
}

// after returns the token that follows prev. At the end of the input it returns tokEnd, with prev's position and text.
func (l *lexer) after(prev token) token {
	l.atNumber = prev.beforeNumber
	for i := prev.end; i < len(l.src); i++ {
		if t := l.scan(i, &prev); t.kind != tokEnd {
			t.pos = i
			t.follow(&prev)
			return t
		}
	}
	prev.kind = tokEnd
	prev.end = len(l.src)
	return prev
}

// unescape removes the backslashes that protect punctuation.
func unescape(s string) string { return removeEscapes(s, isEscapable) }

// unescapeParam removes the backslashes before ASCII punctuation and white space in a parameter's value. A backslash
// before a letter stays, in any script.
func unescapeParam(s string) string {
	return removeEscapes(s, func(c byte) bool { return c < utf8.RuneSelf && isEscapable(c) })
}

func removeEscapes(s string, isEscaped func(byte) bool) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+1 < len(s) && isEscaped(s[i+1]) {
			i++
		}
		b = append(b, s[i])
	}
	return string(b)
}

// collapseSpace trims s and turns each run of unescaped white space into one blank.
func collapseSpace(s string) string {
	b := make([]byte, 0, len(s))
	gap := false
	for i := 0; i < len(s); i++ {
		if isSpace(s[i]) {
			gap = len(b) > 0
			continue
		}
		if gap {
			b = append(b, ' ')
			gap = false
		}
		b = append(b, s[i])
		if s[i] == '\\' && i+1 < len(s) {
			i++
			b = append(b, s[i])
		}
	}
	return string(b)
}
