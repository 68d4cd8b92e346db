// Package jsonpath finds values in JSON documents. Its language is JSONPath as RFC 9535 defines it, with the extensions
// of Redis 8.10, and with legacy paths. A query that is valid by the RFC always has the RFC's result. The extensions
// only give a meaning to text that the RFC refuses.
//
// # Queries
//
// A query is a sequence of segments. Each one takes the values that the previous one has selected, starting with the
// root, and selects some of their children. Blanks may stand between tokens.
//
//	query    = ("$" | "@") [name | "*"] {segment}
//	segment  = ("." | "..") (name | "*" | brackets) | brackets
//	brackets = "[" selector {"," selector} "]"
//	selector = string | "*" | int | [int] ":" [int] [":" [int]] | "?" or
//
// # Expressions
//
// A filter selects the children for which an expression holds. In it, "@" is the child and "$" the root.
//
//	or         = and {"||" and}
//	and        = not {"&&" not}
//	not        = "!" not | sum [operator sum]
//	sum        = product {("+" | "-") product}
//	product    = signed {("*" | "/" | "%") signed}
//	signed     = ["+" | "-"] primary ("~" | {"." call})
//	primary    = query | literal | call | "(" or ")"
//	call       = function "(" [sum {"," sum}] ")"
//
// The operators are in operators.go, and the functions in functions.go. A literal is a JSON value whose strings may
// also have single quotes. x.f(y) means f(x, y), and x~ means keys(x).
//
// A path is a sum. Usually that is just a query. Anything else, such as "$.a.length() + 1", is a projection. It
// computes its results, and they have no place in the document.
//
// # Legacy paths
//
// Text that starts like none of these, such as ".a.b" or "a[0]", is a legacy path of RedisJSON 1. It selects the same
// values as the path with "$" or "$." before it, but commands reply to it in another shape.
package jsonpath

import (
	"bytes"
	"errors"
	"slices"
	"sync"

	"sigrun/internal/module/json/jsondoc"
)

// ErrProjection is the error for a projection where values of the document are needed. RedisJSON has the same words.
var ErrProjection = errors.New("computed/projection expressions are only supported by JSON.GET/JSON.MGET/JSON.RESP")

// Path is a parsed path. Any number of goroutines may evaluate it at once.
type Path struct {
	source     []byte // the path as the client wrote it; empty after an error
	text       []byte // the path in JSONPath syntax
	legacy     bool
	selectors  []selector // the steps of a query; unused for a projection
	projection *expr      // nil for a query
}

type selectorKind uint8

const (
	byName      selectorKind = iota // .a or ["a"]
	byIndex                         // [1]
	union                           // ["a",1,2:4]
	wildcard                        // .* or [*]
	slice                           // [1:9:2]
	descendants                     // the first dot of "..": the value itself and everything in it
	filter                          // [?...]
)

type selector struct {
	kind      selectorKind
	name      []byte
	index     int        // element index or slice start; negative counts from the end
	end, step int        // set if kind is slice
	choices   []selector // the selectors in a union
	test      *expr      // the condition of a filter
}

// IsLegacy reports whether text starts like a legacy path. A name such as "$a" or "-$a" is one too.
func IsLegacy(text []byte) bool {
	switch {
	case len(text) == 0:
		return true
	case text[0] == '+' || text[0] == '-':
		in := scanner{text: text, pos: 1}
		in.peek() // skips blanks
		return !startsOperand(text[in.pos:])
	case isLetter(text[0]):
		in := scanner{text: text}
		return !in.atCall()
	}
	return !startsOperand(text)
}

// startsOperand reports whether text starts with the root or with a parenthesis.
func startsOperand(text []byte) bool {
	if len(text) < 2 {
		return string(text) == "$"
	}
	next := text[1]
	return text[0] == '(' || text[0] == '$' && (next == '.' || next == '[' || next == '~' || isBlank(next))
}

// Parse parses the path of a search index, which must not be a projection. It copies text. Unlike a command, an index
// takes "$a" for "$.a". The error is a *SyntaxError, ErrTooComplex or ErrProjection.
func Parse(text []byte) (*Path, error) {
	if rest, rooted := bytes.CutPrefix(text, []byte("$")); rooted && IsLegacy(text) {
		text = slices.Concat([]byte("$."), rest)
	}
	p := &Path{}
	if err := p.Reset(text); err != nil {
		return nil, err
	}
	if p.IsProjection() {
		return nil, ErrProjection
	}
	return p, nil
}

// Reset parses the path of a command into p, and reuses the memory of p. It copies text. The error is a *SyntaxError or
// ErrTooComplex. After an error, only Legacy and String work.
func (p *Path) Reset(text []byte) error {
	if len(text) > 0 && bytes.Equal(text, p.source) {
		return nil // clients tend to repeat their paths
	}
	p.source = p.source[:0]
	err := p.parse(text, false)
	if err == nil {
		p.source = append(p.source, text...)
	}
	return err
}

// ResetOld parses text into p with the syntax of RedisJSON 2.8, for a path that another server has accepted. A bare
// name may end in a tilde, and any operand is a test that holds if it has a result.
func (p *Path) ResetOld(text []byte) error {
	p.source = p.source[:0] // Reset must not reuse the result
	return p.parse(text, true)
}

func (p *Path) parse(text []byte, oldSyntax bool) error {
	p.legacy = IsLegacy(text)
	p.text = appendJSONPath(p.text[:0], text)
	in := parser{scanner: scanner{text: p.text, oldSyntax: oldSyntax}}
	p.selectors, p.projection = in.path(p.selectors[:0])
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

// Legacy reports whether p is a query that was written as a legacy path.
func (p *Path) Legacy() bool { return p.legacy && !p.IsProjection() }

// IsProjection reports whether p computes its results.
func (p *Path) IsProjection() bool { return p.projection != nil }

// String is p as a JSONPath.
func (p *Path) String() string { return string(p.text) }

// Static reports whether p is a query in which each selector is one name or one index, so that at most one value
// matches. RFC 9535 calls that a singular query.
func (p *Path) Static() bool { return !p.IsProjection() && areSingular(p.selectors) }

// Depth is how many containers lie above the match of a static path.
func (p *Path) Depth() int { return len(p.selectors) }

func areSingular(selectors []selector) bool {
	for i := range selectors {
		if kind := selectors[i].kind; kind != byName && kind != byIndex {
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
	return p.each(root, nil, visit)
}

// finders serves the callers that have no Finder of their own.
var finders = sync.Pool{New: func() any { return &Finder{skipPlaces: true} }}

// each calls visit for the matches of p, using a pooled Finder. It charges the work to a, or applies a default limit if
// a is nil.
func (p *Path) each(root jsondoc.Value, a *Allowance, visit func(jsondoc.Value) bool) error {
	f := finders.Get().(*Finder)
	f.Budget = nil
	f.freeSteps = baseSteps
	f.allowance = a
	err := f.Each(p, root, visit)
	f.allowance = nil
	finders.Put(f)

	if err != nil {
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
