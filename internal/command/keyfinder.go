package command

import (
	"slices"

	"sigrun/internal/storage/keyspace"
)

// KeyFinder finds and hashes the keys of command lines, and reuses its memory. The zero
// value is ready. The keys are views of the command line.
type KeyFinder struct {
	keys      []keyspace.Key
	positions []KeyPos
}

// Find returns the keys of a command line. The slice is valid until the next call.
func (f *KeyFinder) Find(spec *Spec, argv [][]byte) []keyspace.Key {
	f.keys = f.Append(f.keys[:0], spec, argv)
	return f.keys
}

// Append appends the keys of a command line to dst. A malformed line has none; its
// handler reports the error.
func (f *KeyFinder) Append(dst []keyspace.Key, spec *Spec, argv [][]byte) []keyspace.Key {
	dst, ok := spec.AppendSimpleKeys(dst, argv)
	if ok {
		return dst
	}
	var err error
	if f.positions, err = spec.AppendKeys(argv, f.positions[:0]); err != nil {
		return dst
	}
	for _, p := range f.positions {
		dst = append(dst, keyspace.KeyOf(argv[p.Index]))
	}
	return dst
}

// Trim releases the buffers if a huge command has made them large.
func (f *KeyFinder) Trim() {
	const maxKept = 16 << 10
	if cap(f.keys) > maxKept || cap(f.positions) > maxKept {
		*f = KeyFinder{}
	}
}

// AppendSimpleKeys appends the hashed keys of a command line if their positions follow
// from the number of arguments. It reports whether they do.
func (s *Spec) AppendSimpleKeys(dst []keyspace.Key, argv [][]byte) ([]keyspace.Key, bool) {
	first, last, step, ok := s.Simple(len(argv))
	if !ok || first == 0 {
		return dst, ok
	}
	last = min(last, len(argv)-1)
	if last-first > cap(dst) { // growing step by step would make five times the garbage
		dst = slices.Grow(dst, (last-first)/step+1)
	}
	for i := first; i <= last; i += step {
		dst = append(dst, keyspace.KeyOf(argv[i]))
	}
	return dst, true
}
