package query

import "strings"

type tokenKind uint8

const (
	tEnd tokenKind = iota
	tOr
	tOpen
	tClose
	tOpenBrace
	tCloseBrace
	tOpenBracket
	tCloseBracket
	tColon
	tSemicolon
	tMinus
	tTilde
	tStar
	tPercent
	tQuote
	tArrow
	tCompare
	tWord
	tStopWord // dialect 1 only
	tNumber
	tQuoted
	tField
	tParam
	tAffix
	tokenKinds
)

// signs are the tokens from tOr to tQuote.
const signs = `|(){}[]:;-~*%"`

type token struct {
	kind     tokenKind
	affix    Kind // of a tAffix
	param    bool // text names a parameter
	pos, end int
	// text is without quotes, stars and other marks. Signs keep the text of the token before
	// them, because that is what syntax errors show.
	text string
}

// lexer takes the longest token at each place, and skips punctuation that means nothing.
type lexer struct {
	src    string
	modern bool // dialect 2 or later
}

func isWordByte(c byte) bool { return c|0x20-'a' < 26 || c-'0' < 10 || c == '_' || c >= 0x80 }
func isSpace(c byte) bool    { return c == ' ' || c-'\t' < 5 }
func escapable(c byte) bool  { return isSpace(c) || c == '_' || c > ' ' && c != 0x7f && !isWordByte(c) }

func (l *lexer) at(i int) byte {
	if i < len(l.src) {
		return l.src[i]
	}
	return 0
}

// wordEnd and the following methods return the end of what begins at i, or i if nothing does.
func (l *lexer) wordEnd(i int) int {
	for {
		if l.at(i) == '\\' && (escapable(l.at(i+1)) || l.at(i+1) >= 0x80) {
			i++
		} else if !isWordByte(l.at(i)) {
			return i
		}
		i++
	}
}

func (l *lexer) digitsEnd(i int) int {
	for l.at(i)-'0' < 10 {
		i++
	}
	return i
}

func (l *lexer) signEnd(i int) int {
	if l.at(i) == '-' || l.at(i) == '+' {
		return i + 1
	}
	return i
}

func (l *lexer) numberEnd(i int) int {
	first := l.signEnd(i)
	if strings.EqualFold(l.src[first:min(first+3, len(l.src))], "inf") && !isWordByte(l.at(first+3)) {
		return first + 3
	}
	end := l.digitsEnd(first)
	if end == first || !l.modern && l.at(i) == '+' {
		return i
	}
	if l.at(end) == '.' && l.digitsEnd(end+1) > end+1 {
		end = l.digitsEnd(end + 1)
	}
	if exp := l.signEnd(end + 1); l.at(end)|0x20 == 'e' && l.digitsEnd(exp) > exp {
		end = l.digitsEnd(exp)
	}
	return end
}

func (l *lexer) quotedEnd(i int, quote byte) int {
	if !l.modern || l.at(i) != quote || quote == '\'' && i > 0 && l.at(i-1) == '\\' {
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

// operand reads a word, a number, a parameter or a quoted text. Otherwise the kind is tEnd.
func (l *lexer) operand(i int) token {
	word, number := l.wordEnd(i), l.numberEnd(i)
	quoted := l.quotedEnd(i, '"')
	if i == 0 || !isWordByte(l.at(i-1)) { // not an apostrophe
		quoted = max(quoted, l.quotedEnd(i, '\''))
	}
	switch {
	case quoted == i+2:
		return token{kind: tWord, end: quoted}
	case quoted > i:
		return token{kind: tQuoted, end: quoted, text: l.src[i+1 : quoted-1]}
	case number > i && number >= word:
		return token{kind: tNumber, end: number, text: l.src[i:number]}
	case word > i:
		return token{kind: tWord, end: word, text: l.src[i:word]}
	case l.at(i) == '$' && l.wordEnd(i+1) > i+1:
		end := l.wordEnd(i + 1)
		return token{kind: tParam, param: true, end: end, text: l.src[i+1 : end]}
	}
	return token{}
}

// starred reads an operand with the stars around it.
func (l *lexer) starred(i int) token {
	before := l.at(i) == '*'
	if before {
		i++
	}
	t := l.operand(i)
	switch after := l.at(t.end) == '*'; {
	case t.kind == tEnd || t.param && !l.modern:
	case before && after:
		t.kind, t.affix, t.end = tAffix, Infix, t.end+1
	case after:
		t.kind, t.affix, t.end = tAffix, Prefix, t.end+1
	case before:
		t.kind, t.affix = tAffix, Suffix
	}
	return t
}

func (l *lexer) scan(i int, prev *token) token {
	c := l.src[i]
	switch {
	case c == 'w' && l.quotedEnd(i+1, '\'') > i+3:
		t := token{kind: tAffix, affix: Wildcard, end: l.quotedEnd(i+1, '\'')}
		t.text, t.param = strings.CutPrefix(l.src[i+2:t.end-1], "$")
		return t
	case c == '@' && l.wordEnd(i+1) > i+1:
		end := l.wordEnd(i + 1)
		return token{kind: tField, end: end, text: l.src[i+1 : end]}
	case c == '=' && l.at(i+1) == '>':
		return token{kind: tArrow, end: i + 2, text: l.src[i+1 : min(i+3, len(l.src))]}
	case l.modern && prev.kind == tField:
		for _, op := range []string{"==", "!=", "<=", ">=", "<", ">"} {
			if strings.HasPrefix(l.src[i:], op) {
				return token{kind: tCompare, end: i + len(op), text: prev.text}
			}
		}
	}
	if t := l.starred(i); t.kind != tEnd {
		return t
	}
	return token{kind: tokenKind(strings.IndexByte(signs, c) + 1), end: i + 1, text: prev.text}
}

// after returns the token that follows prev. The end has the place and the text of the last one.
func (l *lexer) after(prev token) token {
	for i := prev.end; i < len(l.src); i++ {
		if t := l.scan(i, &prev); t.kind != tEnd {
			t.pos = i
			return t
		}
	}
	prev.kind, prev.end = tEnd, len(l.src)
	return prev
}

// unescape removes the backslashes that protect punctuation.
func unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+1 < len(s) && (escapable(s[i+1]) || s[i+1] >= 0x80) {
			i++
		}
		b = append(b, s[i])
	}
	return string(b)
}

// squeeze trims s and turns each run of unescaped white space into one blank.
func squeeze(s string) string {
	b := make([]byte, 0, len(s))
	gap := false
	for i := 0; i < len(s); i++ {
		if isSpace(s[i]) {
			gap = len(b) > 0
			continue
		}
		if gap {
			b, gap = append(b, ' '), false
		}
		b = append(b, s[i])
		if s[i] == '\\' && i+1 < len(s) {
			i++
			b = append(b, s[i])
		}
	}
	return string(b)
}
