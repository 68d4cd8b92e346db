// Package document reads the fields of hashes and JSON documents, for indexing and for replies. It hides the
// difference between the two: a Path is a hash field or a JSON path, and a Source reads either type of key.
package document

import "sigrun/internal/module/json/jsonpath"

// Path is the name of a hash field, or a path in a JSON document. It is immutable.
type Path struct {
	Text string
	name []byte
	json *jsonpath.Path // nil if Text is no JSON path
}

// NewPath returns a path for both types of keys.
func NewPath(text string) *Path {
	p := FieldPath(text)
	if parsed, err := jsonpath.Parse(p.name); err == nil {
		p.json = parsed
	}
	return p
}

// FieldPath returns a path for hashes. It matches nothing in JSON documents.
func FieldPath(text string) *Path { return &Path{Text: text, name: []byte(text)} }

// Valid reports whether p is a JSON path.
func (p *Path) Valid() bool { return p.json != nil }

// Multiple reports whether p can have several matches in a JSON document.
func (p *Path) Multiple() bool { return p.json != nil && !p.json.Static() }
