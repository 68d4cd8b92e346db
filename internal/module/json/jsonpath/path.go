// Package jsonpath finds values in JSON documents, by the two path languages of RedisJSON.
//
// # JSONPath
//
// A path is a sequence of selectors. Each one takes the values that the previous one has selected, starting with the
// root, and selects some of their children. The language goes back to Stefan Gössner's article of 2007:
//
//	path      = "$" selectors
//	selectors = {("." | "..") (name | "*" | brackets) | brackets}
//	brackets  = "[" ("*" | string {"," string} | int {"," int} | slice | "?" or) "]"
//	slice     = [int] ":" [int] [":" [int]]
//	or        = and {"||" and}
//	and       = test {"&&" test}
//	test      = "(" or ")" | operand [("==" | "!=" | "<" | "<=" | ">" | ">=" | "=~") operand]
//	operand   = ("@" | "$") [name | "*"] selectors | number | string | "true" | "false" | "null"
//
// Spaces may stand between tokens. RedisJSON's dialect is older than the standard, RFC 9535, and differs from it:
//
//   - A bare name is ASCII, and may contain some punctuation. A string has no escapes but its quote and the backslash.
//   - A list in brackets has either names or indexes, and the stride of a slice is positive.
//   - A negative index that reaches before the start of an array selects the first element.
//   - A filter that is applied to a scalar tests the scalar itself.
//   - A path in a filter counts as missing unless it has exactly one match.
//   - "=~" searches for a regular expression. There is no negation, and there are no functions.
//
// # Legacy paths
//
// Any other text, such as ".a.b" or "a[0]", is a legacy path of RedisJSON 1. It selects the same values as the JSONPath
// with "$" or "$." before it, but commands reply to it in another shape.
package jsonpath

import (
	"bytes"

	"sigrun/internal/module/json/jsondoc"
)

// Path is a parsed path. Any number of goroutines may evaluate it at once.
type Path struct {
	source    []byte // as it was written; empty after an error
	text      []byte // as a JSONPath
	legacy    bool
	selectors []selector
}

type selectorKind uint8

const (
	byName      selectorKind = iota // .a or ["a"]
	byIndex                         // [1]
	union                           // ["a","b"] or [1,2]
	wildcard                        // .* or [*]
	slice                           // [1:9:2]
	descendants                     // the first dot of "..": the value itself and everything in it
	filter                          // [?(...)]
)

type selector struct {
	kind        selectorKind
	name        []byte
	index       int        // of an element, or of the start of a slice; it may count from the end
	end, stride int        // of a slice
	choices     []selector // of a union
	condition   *condition // of a filter
}

// IsLegacy reports whether text is a legacy path. A name such as "$a" is one too.
func IsLegacy(text []byte) bool {
	if len(text) == 0 || text[0] != '$' {
		return true
	}
	return len(text) > 1 && text[1] != '.' && text[1] != '['
}

// Parse parses a path of either language. It copies text. The error is a *SyntaxError or ErrTooComplex.
func Parse(text []byte) (*Path, error) {
	p := &Path{}
	if err := p.Reset(text); err != nil {
		return nil, err
	}
	return p, nil
}

// Reset is like Parse, but reuses the memory of p. After an error, only Legacy and String work.
func (p *Path) Reset(text []byte) error {
	if len(text) > 0 && bytes.Equal(text, p.source) {
		return nil // clients tend to repeat their paths
	}
	p.source = append(p.source[:0], text...)
	p.legacy = IsLegacy(text)
	p.text = appendJSONPath(p.text[:0], text)

	in := parser{text: p.text, pos: len("$")}
	p.selectors = in.selectors(p.selectors[:0])
	if in.pos < len(in.text) {
		in.fail(wantEnd)
	}
	if in.err != nil {
		p.source = p.source[:0]
	}
	return in.err
}

// appendJSONPath appends a path of either language as a JSONPath.
func appendJSONPath(dst, path []byte) []byte {
	if string(path) == "." {
		return append(dst, '$')
	}
	if IsLegacy(path) {
		dst = append(dst, "$."...)
		path = bytes.TrimPrefix(path, []byte{'.'})
	}
	return append(dst, path...)
}

// Legacy reports whether p was written as a legacy path.
func (p *Path) Legacy() bool { return p.legacy }

// String is p as a JSONPath.
func (p *Path) String() string { return string(p.text) }

// Static reports whether each selector is one name or one index, so that at most one value matches. RFC 9535 calls
// such a path a singular query.
func (p *Path) Static() bool {
	for i := range p.selectors {
		if kind := p.selectors[i].kind; kind != byName && kind != byIndex {
			return false
		}
	}
	return true
}

// CutName splits off the last selector if it is a name. The results are views of p, and parent can only be evaluated.
func (p *Path) CutName() (parent Path, name []byte, ok bool) {
	last := len(p.selectors) - 1
	if last < 0 || p.selectors[last].kind != byName {
		return Path{}, nil, false
	}
	return Path{selectors: p.selectors[:last]}, p.selectors[last].name, true
}

// Each calls visit for the matches in order, until it returns false. It is for callers without a budget, and has a
// limit of its own. The error is ErrTooComplex.
func (p *Path) Each(root jsondoc.Value, visit func(jsondoc.Value) bool) error {
	f := Finder{skipPlaces: true, freeSteps: baseSteps}
	if f.Each(p, root, visit) != nil {
		return ErrTooComplex
	}
	return nil
}

// AppendName appends the selector of a member to a JSONPath. Any name in UTF-8 will do.
func AppendName(path, name []byte) []byte {
	path = append(path, `["`...)
	for _, c := range name {
		if c == '"' || c == '\\' {
			path = append(path, '\\')
		}
		path = append(path, c)
	}
	return append(path, `"]`...)
}
