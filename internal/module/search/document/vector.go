package document

import (
	"cmp"
	"errors"
	"fmt"

	"sigrun/internal/ds/vec"
	"sigrun/internal/module/json/jsondoc"
)

// Vectors returns the bytes of the vectors at p, one after another, or nil if there is none.
// Where a path can have several matches, those that are no vectors are skipped.
func (s *Source) Vectors(p *Path, t vec.Type, dim int) (blob []byte, err error) {
	if !s.json {
		v := s.First(p)
		if want := dim * t.Size(); v.Kind != Missing && len(v.Bytes) != want {
			return nil, fmt.Errorf("Could not add vector with blob size %d (expected size %d)", len(v.Bytes), want)
		}
		return v.Bytes, nil
	}
	out := s.buf
	tooComplex := s.Matches(p, func(v jsondoc.Value) bool {
		if v.Kind() != jsondoc.Null {
			out, err = appendVector(out, v, t, dim)
		}
		return true
	})
	if len(out) == len(s.buf) || tooComplex != nil {
		return nil, cmp.Or(tooComplex, err)
	}
	return s.keep(out), nil
}

func appendVector(dst []byte, v jsondoc.Value, t vec.Type, dim int) ([]byte, error) {
	switch {
	case v.Kind() != jsondoc.Array:
		return dst, TypeError(v.Kind())
	case v.Len() == 0:
		return dst, errors.New("Empty array for vector field on JSON document")
	case v.Len() != dim:
		return dst, fmt.Errorf("Invalid vector length. Expected %d, got %d", dim, v.Len())
	}
	out := dst
	for e := range v.Elements() {
		if k := e.Kind(); k != jsondoc.Int && k != jsondoc.Float {
			return dst, fmt.Errorf("Invalid vector element at index %d", (len(out)-len(dst))/t.Size())
		}
		out = t.Append(out, e.Float())
	}
	return out, nil
}

// TypeError is the error for a JSON value whose kind does not suit its field.
func TypeError(k jsondoc.Kind) error {
	return errors.New("Invalid JSON type: " + [...]string{
		jsondoc.String: "String type can represent only TEXT, TAG, GEO or GEOMETRY field",
		jsondoc.Int:    "Numeric type can represent only NUMERIC field",
		jsondoc.Float:  "Numeric type can represent only NUMERIC field",
		jsondoc.Bool:   "Boolean type can be represent only TAG field",
		jsondoc.Array:  "Array type cannot represent GEOMETRY field",
		jsondoc.Object: "Object type can represent only GEOMETRY fields",
	}[k])
}
