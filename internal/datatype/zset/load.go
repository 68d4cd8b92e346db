package zset

import (
	"bytes"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/ds/ziplist"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
)

func init() {
	value.RegisterLoader(rdb.TypeZset, func(r *rdb.Reader, b value.Builder) error { return loadPairs(r, b, r.Double) })
	value.RegisterLoader(rdb.TypeZset2, func(r *rdb.Reader, b value.Builder) error {
		return loadPairs(r, b, r.BinaryDouble)
	})
	value.RegisterLoader(rdb.TypeZsetListpack, loadPack)
	value.RegisterLoader(rdb.TypeZsetZiplist, loadZiplist)
}

// maxPreallocated caps the members preallocated for a count read from a file, which may be corrupt.
const maxPreallocated = 1 << 14

// loadPairs reads a set stored as a count followed by members and scores. It converts to a listpack only at the end, so
// that a set that stays large keeps a score of -0.
func loadPairs(r *rdb.Reader, b value.Builder, readScore func() (float64, error)) error {
	n, err := r.Len()
	switch {
	case err != nil:
		return err
	case n == 0:
		return rdb.ErrEmptyKey
	}
	s := NewLarge(b.Heap())
	s.Reserve(int(min(n, maxPreallocated)))
	add := s.gatherNew
	if n > manyGathered { // in the order of the file, the tree is filled with few cache misses
		add = func(member []byte, score float64) bool {
			_, o := s.Put(b.Limits(), member, score, PutOptions{})
			return o == Added
		}
	}
	var room []byte
	for range n {
		member, err := r.KeptString(&room)
		if err == nil {
			err = loadScore(r, member, readScore, add)
		}
		if err != nil {
			s.Free()
			return err
		}
	}
	if n <= manyGathered {
		s.Order()
	}
	s.Shrink(b.Limits())
	b.Value(s.Kind, s.Word)
	return nil
}

// loadScore reads the score of member and passes both to add, which reports whether the member is new.
func loadScore(r *rdb.Reader, member []byte, readScore func() (float64, error), add func([]byte, float64) bool) error {
	score, err := readScore()
	switch {
	case err != nil:
		return err
	case score != score:
		return r.Corruptf("Zset with NAN score detected")
	}
	if !add(member, score) {
		return r.Corruptf("Duplicate zset fields detected")
	}
	return nil
}

func loadPack(r *rdb.Reader, b value.Builder) error {
	lp, err := r.Listpack()
	if err != nil {
		return err
	}
	if !listpack.Valid(lp, true) {
		return r.Corruptf("Zset listpack integrity check failed.")
	}
	return give(r, b, lp)
}

func loadZiplist(r *rdb.Reader, b value.Builder) error {
	zl, err := r.String()
	if err != nil {
		return err
	}
	lp, ok := ziplist.ToListpack(zl)
	if !ok {
		return r.Corruptf("Zset ziplist integrity check failed.")
	}
	return give(r, b, lp)
}

// give checks that the well-formed listpack lp holds a sorted set, and passes it to b. It converts a set with too many
// members to the large encoding, and sorts one that is out of order.
func give(r *rdb.Reader, b value.Builder, lp []byte) error {
	n := listpack.Len(lp)
	if n == 0 {
		return rdb.ErrEmptyKey
	}
	if n/2 <= b.Limits().ZSetEntries && n%2 == 0 && inOrder(lp) && !listpack.Repeats(lp, 1) {
		b.Value(value.KindZSetPack, value.PutPack(b.Heap(), 0, lp))
		return nil
	}
	large := NewLarge(b.Heap())
	if n%2 != 0 || !fill(large.table(), lp) {
		large.Free()
		return r.Corruptf("Zset listpack integrity check failed.")
	}
	large.Shrink(b.Limits())
	b.Value(large.Kind, large.Word)
	return nil
}

// inOrder reports whether lp, an even number of entries, has scores, and is in the order of a sorted set.
func inOrder(lp []byte) bool {
	var rooms [2][num.MaxIntLen]byte
	var last []byte
	lastScore := math.Inf(-1)
	for i, p := 0, listpack.First(lp); p != listpack.End; i ^= 1 {
		e, at := listpack.GetNext(lp, p)
		held, next := listpack.GetNext(lp, at)
		score, ok := scoreOf(held)
		member := e.Bytes()
		if e.IsInt {
			member = num.AppendInt(rooms[i][:0], e.Int)
		}
		if !ok || !(score > lastScore || score == lastScore && bytes.Compare(member, last) >= 0) {
			return false
		}
		last, lastScore, p = member, score, next
	}
	return true
}

// fill adds the members of lp, an even number of entries, to an empty table. It reports whether each is there once, and
// has a score.
func fill(t table, lp []byte) (sound bool) {
	var room listpack.TextBuffer
	for p := listpack.First(lp); p != listpack.End; {
		e, at := listpack.GetNext(lp, p)
		held, next := listpack.GetNext(lp, at)
		score, ok := scoreOf(held)
		member := room.Text(e)
		if _, there := t.find(member); there || !ok || score != score {
			return false
		}
		t.add(member, score)
		p = next
	}
	return true
}
