package query

import (
	"strings"

	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/schema"
)

// translator rewrites the queries that valkey-search reads differently, so that there is only one parser. That module
// takes some characters literally which are syntax here, or which the lexer skips. They get a backslash.
type translator struct {
	lexer
	literalTags bool                 // treat everything between braces and bars as a tag: {a-b@c | d}
	separators  *analysis.Separators // the index's custom word separators, or nil

	pos int
	out []byte
}

// alwaysSyntax has the characters that keep their meaning, even where an index does not split words at them.
const alwaysSyntax = `()|@{}[]:;$"%*`

const blanks = " \t\r\n"

// needsEscape reports whether c is part of a word only behind a backslash.
func needsEscape(c byte) bool { return isEscapable(c) && !isWordByte(c) }

// translate adds the backslashes that the parser needs to read src as valkey-search would. The result is at most twice
// as long.
func translate(src string, literalTags bool, separators *analysis.Separators) string {
	if separators == nil && !literalTags {
		return src
	}
	t := translator{lexer: lexer{src: src, sinceDialect2: true}, literalTags: literalTags, separators: separators}
	for t.pos < len(src) {
		t.next()
	}
	return string(t.out)
}

// copyTo copies the input up to end.
func (t *translator) copyTo(end int) {
	end = min(end, len(t.src))
	t.out = append(t.out, t.src[t.pos:end]...)
	t.pos = end
}

// find returns the first position from i on that has one of chars without a backslash, or else the end.
func (t *translator) find(i int, chars string) int {
	for ; i < len(t.src) && strings.IndexByte(chars, t.src[i]) < 0; i++ {
		if t.src[i] == '\\' {
			i++
		}
	}
	return min(i, len(t.src))
}

// next translates at least one byte.
func (t *translator) next() {
	switch c, after := t.src[t.pos], t.pos+1; {
	case c == '\\', c == '=' && t.at(after) == '>':
		t.copyTo(after + 1)
	case c == '"':
		t.copyTo(t.find(after, `"`) + 1)
	case c == '[':
		t.copyTo(t.find(after, "]") + 1)
	case c == '{' && t.literalTags && t.followsColon():
		t.tags()
	case c == '{':
		t.copyTo(t.find(after, "}") + 1)
	case c == '@': // a name, and perhaps a comparison
		t.copyTo(t.find(after, ": ()|"))
	case c == '$':
		t.copyTo(t.wordEnd(after))
	default:
		t.text(c)
	}
}

func (t *translator) followsColon() bool {
	return strings.HasSuffix(strings.TrimRight(t.src[:t.pos], blanks), ":")
}

// text translates a byte that belongs to a word, or separates two.
func (t *translator) text(c byte) {
	beginsWord := t.pos == 0 || isSpace(t.src[t.pos-1]) || strings.IndexByte("(|:-~", t.src[t.pos-1]) >= 0
	isOperator := beginsWord && (c == '-' || c == '~') || strings.IndexByte(alwaysSyntax, c) >= 0
	switch {
	case t.separators == nil || isOperator:
	case t.separators[c] && isWordByte(c):
		c = ' '
	case !t.separators[c] && needsEscape(c):
		t.out = append(t.out, '\\')
	}
	t.out = append(t.out, c)
	t.pos++
}

// tags translates a list of tags from its opening brace on.
func (t *translator) tags() {
	for t.at(t.pos) == '{' || t.at(t.pos) == '|' {
		start := t.pos + 1
		for isSpace(t.at(start)) {
			start++
		}
		t.copyTo(start)
		if end, ok := t.specialTagEnd(); ok {
			t.copyTo(end)
		} else {
			t.literalTag(t.find(start, "|}"))
		}
	}
}

// specialTagEnd returns the end of the next tag if that is a parameter, a quoted text or a pattern. valkey-search has
// none of these.
func (t *translator) specialTagEnd() (end int, ok bool) {
	tag := t.scan(min(t.pos, len(t.src)-1), &token{})
	end = max(tag.end, t.pos)
	for isSpace(t.at(end)) {
		end++
	}
	isAlone := t.at(end) == '|' || t.at(end) == '}'
	return end, isAlone && (tag.kind == tokParam || tag.kind == tokQuoted || tag.kind == tokAffix || t.at(t.pos) == '"')
}

// literalTag escapes the input up to end, except for trailing blanks and the star of a prefix.
func (t *translator) literalTag(end int) {
	last := t.pos + len(strings.TrimSuffix(strings.TrimRight(t.src[t.pos:end], blanks), "*"))
	for t.pos < last {
		c := t.src[t.pos]
		if c == '\\' {
			t.copyTo(t.pos + 2)
			continue
		}
		if needsEscape(c) {
			t.out = append(t.out, '\\')
		}
		t.copyTo(t.pos + 1)
	}
	t.copyTo(end)
}

// valkeyIgnores reports whether valkey-search allows an option of KNN for a field that has no use for it. f may be nil.
func valkeyIgnores(option string, f *schema.Field) bool {
	return strings.EqualFold(option, "EF_RUNTIME") && f != nil && !f.Vector.Graph
}
