// Package jsonpath finds values in JSON documents by the two path languages of RedisJSON.
// Its JSONPath is older than RFC 9535 and differs from it in names and filters:
//
//	path     = "$" steps
//	steps    = {("." | "..") (name | "*" | brackets) | brackets}
//	brackets = "[" ("*" | string {"," string} | int {"," int} | [int] ":" [int] [":" [int]] | "?" or) "]"
//	or       = and {"||" and}
//	and      = test {"&&" test}
//	test     = "(" or ")" | term [("==" | "!=" | "<" | "<=" | ">" | ">=" | "=~") term]
//	term     = ("@" | "$") [name | "*"] steps | number | string | "true" | "false" | "null"
//
// Blanks may stand between tokens. Any other text is a legacy path. That means the same as
// the JSONPath with "$" or "$." before it, but commands reply to it in another shape.
package jsonpath

import (
	"bytes"

	"sigrun/internal/module/json/jsondoc"
)

// Path is a parsed path. Any number of goroutines may evaluate it at once.
type Path struct {
	source []byte // as it was written; empty after an error
	text   []byte // as a JSONPath
	legacy bool
	steps  []step
}

type stepKind uint8

const (
	byName stepKind = iota
	byIndex
	union
	wildcard
	slice
	descent // the value and everything in it
	filter
)

type step struct {
	kind               stepKind
	name               []byte
	index, end, stride int    // a slice starts at index
	choices            []step // of a union
	test               *test
}

// IsLegacy reports whether text is a legacy path.
func IsLegacy(text []byte) bool {
	return len(text) == 0 || text[0] != '$' || len(text) > 1 && text[1] != '.' && text[1] != '['
}

// Parse parses a path of either language. It copies text. The error is a *SyntaxError or
// ErrTooComplex.
func Parse(text []byte) (*Path, error) {
	p := &Path{}
	if err := p.Reset(text); err != nil {
		return nil, err
	}
	return p, nil
}

// Reset is Parse into p, whose memory it reuses. After an error, only Legacy and String work.
func (p *Path) Reset(text []byte) error {
	if len(text) > 0 && bytes.Equal(text, p.source) {
		return nil // clients tend to repeat their paths
	}
	p.source = append(p.source[:0], text...)
	p.legacy, p.text = IsLegacy(text), p.text[:0]
	if string(text) == "." {
		p.text, text = append(p.text, '$'), nil
	} else if p.legacy {
		p.text, text = append(p.text, "$."...), bytes.TrimPrefix(text, []byte{'.'})
	}
	p.text = append(p.text, text...)
	in := parser{text: p.text, pos: 1}
	p.steps = in.steps(p.steps[:0])
	if in.pos < len(in.text) {
		in.fail(wantEnd)
	}
	if in.err != nil {
		p.source = p.source[:0]
	}
	return in.err
}

// Legacy reports whether p was written as a legacy path.
func (p *Path) Legacy() bool { return p.legacy }

// String is p as a JSONPath.
func (p *Path) String() string { return string(p.text) }

// Static reports whether each step is one name or one index, so that at most one value matches.
func (p *Path) Static() bool {
	for i := range p.steps {
		if p.steps[i].kind > byIndex {
			return false
		}
	}
	return true
}

// CutName splits off the last step if it is a name. The results are views of p, and parent
// is only for evaluation.
func (p *Path) CutName() (parent Path, name []byte, ok bool) {
	last := len(p.steps) - 1
	if last < 0 || p.steps[last].kind != byName {
		return Path{}, nil, false
	}
	return Path{steps: p.steps[:last]}, p.steps[last].name, true
}

// Each calls visit for the matches in order, until it returns false. The error is
// ErrTooComplex.
func (p *Path) Each(root jsondoc.Value, visit func(jsondoc.Value) bool) error {
	f := Finder{placeless: true, free: baseSteps}
	if f.Each(p, root, visit) != nil {
		return ErrTooComplex
	}
	return nil
}

// AppendName appends the step that selects a member.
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
