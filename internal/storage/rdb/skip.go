package rdb

// Codes of the parts of a module's value.
const (
	moduleEOF    = 0
	moduleSint   = 1
	moduleUint   = 2
	moduleFloat  = 3
	moduleDouble = 4
	moduleString = 5
)

// Skip skips a value of type typ, which must be a known type. It checks only the framing: lengths, encodings,
// compression. It returns ErrEmptyKey for a collection without elements, after which reading can continue.
func Skip(r *Reader, typ byte) error { return types[typ].skip(r) }

// repeated returns a function that reads a count, and runs parts that many times. A count of 0 gives ErrEmptyKey.
func repeated(parts ...func(*Reader) error) func(*Reader) error {
	return func(r *Reader) error {
		n, err := r.Len()
		if err != nil {
			return err
		}
		if n == 0 {
			return ErrEmptyKey
		}
		return r.times(n, parts...)
	}
}

// inTurn returns a function that runs parts once, in order.
func inTurn(parts ...func(*Reader) error) func(*Reader) error {
	return func(r *Reader) error { return r.times(1, parts...) }
}

// times runs parts in order, n times. Each part consumes at least a byte, so a corrupt n fails at the end of the input.
func (r *Reader) times(n uint64, parts ...func(*Reader) error) error {
	for ; n > 0; n-- {
		for _, part := range parts {
			if err := part(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// fixed returns a function that skips n bytes.
func fixed(n uint64) func(*Reader) error {
	return func(r *Reader) error { return r.discard(n) }
}

func skipString(r *Reader) error { return r.SkipString() }

func skipLen(r *Reader) error {
	_, err := r.Len()
	return err
}

// SkipLens skips n lengths or counts.
func (r *Reader) SkipLens(n uint64) error { return r.times(n, skipLen) }

func skipDouble(r *Reader) error {
	_, err := r.Double()
	return err
}

// counted reads a count, which may be 0, and runs parts that many times.
func (r *Reader) counted(parts ...func(*Reader) error) error {
	n, err := r.Len()
	if err != nil {
		return err
	}
	return r.times(n, parts...)
}

// skipStream returns a function that skips a stream in encoding version 1 to 5. Only Redis writes 4 and 5:
//
//	count, (first id, listpack)…
//	length, last id, [2: first id, highest deleted id, entries added]
//	count, groups: name, last id, [2: entries read],
//	  count, pending: id, time, deliveries
//	  count, consumers: name, seen, [3: active], count, ids…
//	  [5: count, ids of pending entries that were given back]
//	[4: the producers, see stream.go]
func skipStream(version int) func(*Reader) error {
	id := fixed(16)
	var meta, group uint64 = 3, 2 // how many numbers precede the groups, and follow each group's name
	if version >= 2 {
		meta, group = 8, 3
	}
	times := fixed(8)
	if version >= 3 {
		times = fixed(16)
	}
	ids := func(r *Reader) error { return r.counted(id) }
	consumers := func(r *Reader) error { return r.counted(skipString, times, ids) }
	pending := func(r *Reader) error { return r.counted(id, fixed(8), skipLen) }
	position := func(r *Reader) error { return r.SkipLens(group) }
	groups := []func(*Reader) error{skipString, position, pending, consumers}
	if version >= 5 {
		groups = append(groups, ids)
	}
	return func(r *Reader) error {
		if err := r.counted(skipStreamKey, skipString); err != nil {
			return err
		}
		if err := r.SkipLens(meta); err != nil {
			return err
		}
		if err := r.counted(groups...); err != nil {
			return err
		}
		if version <= 3 {
			return ProducerParts{r}.skip()
		}
		return skipProducers(r)
	}
}

// skipStreamKey skips the first id of a block of entries.
func skipStreamKey(r *Reader) error {
	id, err := r.String()
	if err == nil && len(id) != 16 {
		return r.Corruptf("Stream node key entry is not the size of a stream ID")
	}
	return err
}

func refuseModulePreGA(r *Reader) error {
	return r.Corruptf("Pre-release module format not supported")
}

// SkipModuleParts skips the tagged parts of a module's value or auxiliary data, including the end mark.
func SkipModuleParts(r *Reader) error {
	_, err := readModuleParts(r)
	return err
}

// readModuleParts skips a module's tagged parts and the end mark, and reports whether all parts are 0 or empty.
func readModuleParts(r *Reader) (blank bool, err error) {
	for blank = true; ; {
		code, err := r.Len()
		if err != nil || code == moduleEOF {
			return blank, err
		}
		n, err := skipModulePart(r, code)
		if err != nil {
			return false, err
		}
		blank = blank && n == 0
	}
}

// skipModulePart skips the part that follows code. n is 0 if the part is zero or an empty string.
func skipModulePart(r *Reader, code uint64) (n uint64, err error) {
	switch code {
	case moduleSint, moduleUint:
		return r.Len()
	case moduleFloat:
		bits, err := r.Uint32()
		return uint64(bits), err
	case moduleDouble:
		return r.Uint64()
	case moduleString:
		content := r.Offset() + 1 // an empty string is only its length
		err = r.SkipString()
		return uint64(r.Offset() - content), err
	}
	return 0, r.Corruptf("Unknown opcode %d in a module value", code)
}

// moduleChars are the characters of module type names, six bits each.
const moduleChars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

// ModuleTypeName returns the nine characters that the upper 54 bits of a module
// type's id stand for. The lower ten are the version of its encoding.
func ModuleTypeName(id uint64) string { return moduleName(id>>10, 9) }

// moduleName returns the n characters that the lowest 6n bits of packed stand for.
func moduleName(packed uint64, n int) string {
	name := make([]byte, n)
	for i := n - 1; i >= 0; i-- {
		name[i] = moduleChars[packed&0x3f]
		packed >>= 6
	}
	return string(name)
}
