package document

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"unicode"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/json/jsondoc"
)

// Vectors returns the bytes of the vectors at p, one after another, or nil if there is none. As in Redis 8, each match
// of the path must be a vector or null.
func (s *Source) Vectors(p *Path, t vec.Type, dim int) ([]byte, error) {
	if s.isJSON {
		return s.jsonVectors(p, t, dim)
	}
	v := s.First(p)
	if want := dim * t.Size(); v.Kind != Missing && len(v.Bytes) != want {
		return nil, fmt.Errorf("Could not add vector with blob size %d (expected size %d)", len(v.Bytes), want)
	}
	return v.Bytes, nil
}

func (s *Source) jsonVectors(p *Path, t vec.Type, dim int) ([]byte, error) {
	out := s.buf
	var err error
	tooComplex := s.Matches(p, func(v jsondoc.Value) bool {
		if v.Kind() != jsondoc.Null {
			out, err = appendVector(out, v, t, dim)
		}
		return err == nil
	})
	err = cmp.Or(tooComplex, err)
	if err != nil || len(out) == len(s.buf) {
		return nil, err
	}
	return s.keep(out), nil
}

// appendVector appends an array of dim numbers as a vector of type t. With an error, it returns dst unchanged.
func appendVector(dst []byte, v jsondoc.Value, t vec.Type, dim int) ([]byte, error) {
	switch {
	case v.Kind() == jsondoc.String && bytes.HasPrefix(v.Bytes(), []byte("[")):
		return appendSpelledVector(dst, v.Bytes(), t, dim)
	case v.Kind() != jsondoc.Array:
		return dst, TypeError(v.Kind())
	case v.Len() == 0:
		return dst, errors.New("Empty array for vector field on JSON document")
	case v.Len() != dim:
		return dst, fmt.Errorf("Invalid vector length. Expected %d, got %d", dim, v.Len())
	}

	out := dst
	takesOnlyIntegers := t == vec.Int8 || t == vec.Uint8
	for element := range v.Elements() {
		fits := element.Kind() == jsondoc.Int || element.Kind() == jsondoc.Float && !takesOnlyIntegers
		if !fits {
			position := (len(out) - len(dst)) / t.Size()
			return dst, fmt.Errorf("Invalid vector element at index %d", position)
		}
		out = t.Append(out, element.Float())
	}
	return out, nil
}

// appendSpelledVector parses and appends a vector written as a string such as "[1, 2.5]", which valkey-search also
// accepts.
func appendSpelledVector(dst, text []byte, t vec.Type, dim int) ([]byte, error) {
	isGap := func(r rune) bool { return r == ',' || r == '[' || r == ']' || unicode.IsSpace(r) }
	out, count := dst, 0
	for word := range bytes.FieldsFuncSeq(text, isGap) {
		x, ok := num.ParseFloat(word)
		if !ok || count == dim {
			return dst, fmt.Errorf("Invalid vector element at index %d", count)
		}
		out = t.Append(out, x)
		count++
	}
	if count != dim {
		return dst, fmt.Errorf("Invalid vector length. Expected %d, got %d", dim, count)
	}
	return out, nil
}

var typeErrors = [...]string{
	jsondoc.String: "String type can represent only TEXT, TAG, GEO or GEOMETRY field",
	jsondoc.Int:    "Numeric type can represent only NUMERIC field",
	jsondoc.Float:  "Numeric type can represent only NUMERIC field",
	jsondoc.Bool:   "Boolean type can be represent only TAG field",
	jsondoc.Array:  "Array type cannot represent GEOMETRY field",
	jsondoc.Object: "Object type can represent only GEOMETRY fields",
}

// TypeError is the error for a JSON value whose kind does not suit its field, in the words of Redis Search.
func TypeError(k jsondoc.Kind) error { return errors.New("Invalid JSON type: " + typeErrors[k]) }
