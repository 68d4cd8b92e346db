package search

import (
	"bytes"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
)

// Column says where to read the values of a field that a query names.
type Column struct {
	// Original requests the value as stored in the key, rather than the normalized copy that the index sorts by.
	Original bool

	field     *schema.Field // nil if the name is not in the schema
	path      *document.Path
	malformed bool // the name begins with $, but is not a valid JSON path
}

// Err returns the reply error for a malformed JSON path, or nil.
func (c *Column) Err() error {
	if c.malformed {
		return command.Errorf("Invalid JSONPath '%s'", c.path.Text)
	}
	return nil
}

// Field is the field of the schema that c shows, or nil.
func (c *Column) Field() *schema.Field { return c.field }

// Multiple reports whether c can have several values in a JSON document.
func (c *Column) Multiple() bool { return c.path.Multiple() }

// isKey reports whether c shows the name of the key.
func (c *Column) isKey() bool { return c.field == nil && c.path.Text == schema.KeyProperty }

// Shadowed returns the column of the hash field that an alias hides: with "a AS n", that is the hash's own field n.
// It returns nil if c is no alias.
func (c *Column) Shadowed() *Column {
	if c.field == nil || c.field.Name == c.path.Text {
		return nil
	}
	return &Column{path: document.FieldPath(c.field.Name)}
}

// Column resolves the name of an attribute, a hash field or a JSON path.
func (v *View) Column(name string) Column {
	s := v.Index().Schema()
	if f := s.Field(name); f != nil {
		return Column{field: f, path: f.Path}
	}
	if s.JSON && strings.HasPrefix(name, "$") && v.Budget().Take(schema.CompiledFactor*len(name)) {
		path := document.NewPath(name)
		return Column{path: path, malformed: !path.Valid()}
	}
	return Column{path: document.FieldPath(name)}
}

// Untyped returns a copy of c that reads a hash field as text, so that numbers keep their original spelling.
func (v *View) Untyped(c Column) Column {
	if !v.Index().Schema().JSON {
		c.field = nil
	}
	return c
}

// InIndex reports whether the index has the values of c, so that no key needs to be read.
func (v *View) InIndex(c *Column) bool {
	switch f := c.field; {
	case f == nil || c.Original && v.Index().Schema().JSON:
		return false
	case f.Type == schema.Tag && !f.Is(schema.Sortable):
		return true // only short tags are in the index; Value reads the key for others
	case f.Is(schema.Sortable):
		return !c.Original || f.Is(schema.Unnormalized)
	default:
		return f.Type == schema.Numeric && !f.Is(schema.NoIndex)
	}
}

// Value returns a value of d. Its bytes are valid until the next call.
func (v *View) Value(d index.Doc, c *Column) document.Value {
	if v.InIndex(c) {
		if value := d.Column(c.field); value.Kind != document.Missing {
			return value
		}
	}
	switch {
	case c.isKey():
		return document.TextValue(d.Key())
	case !v.openKey(d):
		return document.Value{}
	}

	value := v.keyValue(d, c)
	value.Bytes = v.copyOut(value.Bytes)
	v.reader.doneWithKey()
	return value
}

// IsHashText reports whether c is a field of a hash that is shown as it was written.
func (v *View) IsHashText(c *Column) bool {
	isNumber := c.field != nil && c.field.Type == schema.Numeric
	return !v.Index().Schema().JSON && !isNumber && !c.isKey()
}

// HashText is a faster Value for a column that IsHashText and is not InIndex. ok is false if d lacks the field.
func (v *View) HashText(d index.Doc, c *Column) (text []byte, ok bool) {
	if !v.openKey(d) {
		return nil, false
	}
	text, ok = v.source.HashField(c.path)
	text = v.copyOut(text)
	v.reader.doneWithKey()
	return text, ok
}

// copyOut copies bytes of the open key, so that they outlast a pause, which unlocks the key. The copy is valid until
// the next call.
func (v *View) copyOut(b []byte) []byte {
	if len(b) == 0 {
		return b
	}
	if len(b) > cap(v.value) {
		v.value, _ = budget.Grow(v.Budget(), v.value[:0], len(b)) // if the budget refuses, the reply is discarded
	}
	return v.value[:copy(v.value[:cap(v.value)], b)]
}

// keyValue reads column c from the key that openKey has opened. The result may point into the key's memory.
func (v *View) keyValue(d index.Doc, c *Column) document.Value {
	switch {
	case v.Index().Schema().JSON && v.request.allMatches() && c.Original:
		return v.allMatches(d, c)
	case c.field != nil:
		return index.Typed(c.field, v.source.First(c.path))
	}
	return v.source.First(c.path)
}

// allMatches returns all matches of c's JSON path as an array. The single value of a sortable field is returned bare.
func (v *View) allMatches(d index.Doc, c *Column) document.Value {
	isSingleSortable := c.field != nil && c.field.Is(schema.Sortable) && !c.path.Multiple()
	if isSingleSortable && !v.request.Expand {
		first, indexed := v.source.First(c.path), d.Column(c.field)
		if !first.Null && first.Kind == indexed.Kind && bytes.Equal(first.Bytes, indexed.Bytes) {
			return first
		}
	}
	return v.source.All(c.path)
}

var rootName = []byte("$")

// Each visits the content of d: the fields of a hash, or a JSON document under the name $. It leaves out the fields
// that hold the document's language, score and payload. visit must not read other values.
func (v *View) Each(d index.Doc, visit func(name []byte, value document.Value)) {
	if !v.openKey(d) {
		return
	}
	defer v.reader.doneWithKey()
	s := v.Index().Schema()
	if s.JSON {
		visit(rootName, v.source.Whole(v.request.allMatches()))
		return
	}
	v.source.Fields(func(name, text []byte) {
		for _, special := range [...]*document.Path{s.LanguageField, s.ScoreField, s.PayloadField} {
			if special != nil && special.Text == string(name) {
				return
			}
		}
		visit(name, document.TextValue(text))
	})
}
