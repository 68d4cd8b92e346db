package rdb

import "sigrun/internal/ds/listpack"

// The compact hashes of Redis 8.10 share the names of their fields. In a file, such a hash holds the number of a
// template that the file has defined before, and then its values in the order of the template's fields. In a DUMP
// payload, the names themselves come first.

// IsCompactHash reports whether typ is one of the four types of compact hash. The bytes of such a value in a file may
// refer to a template, and are then no valid payload; see AppendCompactHash.
func IsCompactHash(typ byte) bool { return typ >= TypeRedisTemplatePack && typ <= TypeRedisArrayRef }

// NextValue appends the value of a hash's next field to dst.
type NextValue func(dst []byte) ([]byte, error)

// CompactHash begins to read a value whose type satisfies IsCompactHash. The caller must call next once for each of the
// fields, before any other use of r.
func (r *Reader) CompactHash(typ byte) (fields Fields, next NextValue, err error) {
	switch typ {
	case TypeRedisTemplateArray:
		fields, err = r.FieldNames()
		return fields, r.AppendString, err
	case TypeRedisArrayRef:
		fields, err = r.templateRef()
		return fields, r.AppendString, err
	case TypeRedisTemplatePack:
		if fields, err = r.FieldNames(); err != nil {
			return Fields{}, nil, err
		}
	}
	lp, id, err := r.packedValues()
	if err == nil && typ == TypeRedisPackRef {
		fields, err = r.Template(id)
	}
	if err != nil {
		return Fields{}, nil, err
	}
	if n := listpack.Len(lp) - 1; n != fields.Len() {
		return Fields{}, nil, r.Corruptf("Hash template with %d fields, and %d values", fields.Len(), n)
	}
	return fields, valuesFrom(lp, listpack.Seek(lp, 1)), nil
}

// templateRef reads the number of a template, and returns the template's fields.
func (r *Reader) templateRef() (Fields, error) {
	id, err := r.Len()
	if err != nil {
		return Fields{}, err
	}
	return r.Template(id)
}

// packedValues reads a listpack, a view, that begins with the number of a template.
func (r *Reader) packedValues() (lp []byte, id uint64, err error) {
	if lp, err = r.String(); err != nil {
		return nil, 0, err
	}
	if !listpack.Valid(lp, true) || listpack.Len(lp) == 0 {
		return nil, 0, r.Corruptf("Hash template listpack integrity check failed.")
	}
	first := listpack.Get(lp, listpack.First(lp))
	if !first.IsInt || first.Int < 0 {
		return nil, 0, r.Corruptf("Hash template listpack without a template")
	}
	return lp, uint64(first.Int), nil
}

func valuesFrom(lp []byte, p listpack.Pos) NextValue {
	return func(dst []byte) ([]byte, error) {
		var e listpack.Entry
		e, p = listpack.GetNext(lp, p)
		return listpack.AppendText(dst, e), nil
	}
}

// AppendCompactHash reads a value whose type satisfies IsCompactHash, and appends it to dst as the body of a TypeHash,
// which every server can read. After an error, dst is returned with its old length.
func AppendCompactHash(dst []byte, r *Reader, typ byte) ([]byte, error) {
	fields, next, err := r.CompactHash(typ)
	if err != nil {
		return dst, err
	}
	out := AppendLen(dst, uint64(fields.Len()))
	var value []byte
	for name := range fields.All() {
		if value, err = next(value[:0]); err != nil {
			return dst, err
		}
		out = AppendString(out, name, nil)
		out = AppendString(out, value, nil)
	}
	return out, nil
}
