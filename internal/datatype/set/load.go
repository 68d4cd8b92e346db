package set

import (
	"sigrun/internal/datatype/set/intset"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

func init() {
	value.RegisterLoader(rdb.TypeSet, loadMembers)
	value.RegisterLoader(rdb.TypeSetIntset, loadInts)
	value.RegisterLoader(rdb.TypeSetListpack, loadPack)
}

// give hands a set that was loaded to b.
func give(b value.Builder, s *Set) error {
	b.Value(s.Kind, s.Word)
	return nil
}

// maxPreallocated caps the members preallocated for a count read from a file, which may be corrupt.
const maxPreallocated = 1 << 16

// loadMembers reads a set stored as a count followed by the members.
func loadMembers(r *rdb.Reader, b value.Builder) error {
	n, err := r.Len()
	switch {
	case err != nil:
		return err
	case n == 0:
		return rdb.ErrEmptyKey
	}
	l := b.Limits()
	kind := value.KindSetInts
	if n > uint64(maxInts(l)) {
		kind = value.KindSet
	}
	s := New(b.Heap(), kind)
	s.Reserve(int(min(n, maxPreallocated)))
	for range n {
		p, v, isInt, err := r.StringOrInt()
		m := Text(p)
		if isInt {
			m = Int(v)
		}
		if err == nil && !s.Add(l, m) {
			err = r.Corruptf("Duplicate set members detected")
		}
		if err != nil {
			s.Free()
			return err
		}
	}
	return give(b, &s)
}

func loadInts(r *rdb.Reader, b value.Builder) error {
	p, err := r.String()
	if err != nil {
		return err
	}
	if err := intset.Check(p); err != nil {
		return r.Corruptf("Intset integrity check failed.")
	}
	n := intset.Len(p)
	if n == 0 {
		return rdb.ErrEmptyKey
	}
	s := Set{Heap: b.Heap(), Kind: value.KindSetInts}
	s.Word = value.PutPack(s.Heap, 0, p)
	s.Prepare(b.Limits(), n)
	return give(b, &s)
}

func loadPack(r *rdb.Reader, b value.Builder) error {
	p, err := r.Listpack()
	if err != nil {
		return err
	}
	if !listpack.Valid(p, true) || listpack.Repeats(p, 0) {
		return r.Corruptf("Set listpack integrity check failed.")
	}
	n := listpack.Len(p)
	if n == 0 {
		return rdb.ErrEmptyKey
	}
	s := Set{Heap: b.Heap(), Kind: value.KindSetPack}
	s.Word = value.PutPack(s.Heap, 0, p)
	s.Prepare(b.Limits(), n)
	return give(b, &s)
}
