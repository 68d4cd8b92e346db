package hash

import (
	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// drawTries is how many expired fields in a row may be drawn before falling back to a scan for the unexpired ones.
const drawTries = 100

// pair is the field at p of a listpack, and its value.
func pair(lp []byte, p listpack.Pos) (field, v Value) {
	field, p = listpack.GetNext(lp, p)
	return field, listpack.Get(lp, p)
}

// Random returns a uniformly random field and its value. The hash must not be empty; ok
// is false if all its fields are dead.
func (h *Hash) Random(src *rng.Source) (field, v Value, ok bool) {
	if h.packed() {
		lp := h.pack()
		field, v = pair(lp, listpack.Seek(lp, 2*int(src.Uint64n(uint64(h.Len())))))
		return field, v, true
	}
	h.drawFromTable(src, 1, func(drawn, its Value) bool {
		field, v, ok = drawn, its, true
		return true
	})
	return field, v, ok
}

// drawFromTable calls visit for n random unexpired fields of a table, with repetition, until it returns false.
func (h *Hash) drawFromTable(src *rng.Source, n int, visit func(field, v Value) bool) {
	for ; n > 0; n-- {
		rec, ok := h.guess(src)
		if !ok {
			break
		}
		if !visit(listpack.TextEntry(rec.Key()), valueOf(h.Heap, rec)) {
			return
		}
	}
	if n == 0 {
		return
	}
	for live := h.liveExcept(nil); n > 0 && len(live) > 0; n-- {
		rec := dict.At(h.Heap, live[src.Uint64n(uint64(len(live)))])
		if !visit(listpack.TextEntry(rec.Key()), valueOf(h.Heap, rec)) {
			return
		}
	}
}

// liveExcept lists the records of a table that are neither dead nor in seen.
func (h *Hash) liveExcept(seen map[offheap.Ref]struct{}) (live []offheap.Ref) {
	h.table().Each(func(r offheap.Ref) bool {
		if _, skip := seen[r]; !skip && !h.dead(dict.At(h.Heap, r)) {
			live = append(live, r)
		}
		return true
	})
	return live
}

// guess draws records of a table until one is not dead, at most drawTries times.
func (h *Hash) guess(src *rng.Source) (rec dict.Rec, ok bool) {
	d := h.table().Dict()
	for range drawTries {
		rec = dict.At(h.Heap, d.Random(h.Heap, src))
		if !h.dead(rec) {
			return rec, true
		}
	}
	return rec, false
}

// Draw calls visit for n random fields, with repetition, until it returns false. It makes no calls if all fields have
// expired. The hash must not be empty, and visit must not change it.
func (h *Hash) Draw(src *rng.Source, n int, visit func(field, v Value) bool) {
	if !h.packed() {
		h.drawFromTable(src, n, visit)
		return
	}
	lp := h.pack()
	var room [512]listpack.Pos
	all := listpack.AppendPositions(room[:0], lp, 1)
	for ; n > 0; n-- {
		if field, v := pair(lp, all[src.Uint64n(uint64(len(all)))]); !visit(field, v) {
			return
		}
	}
}

// live is the number of fields that are not dead.
func (h *Hash) live() (n int) {
	if !h.Timed() {
		return h.Len()
	}
	h.Each(func(_, _ Value) bool { n++; return true })
	return n
}

// Sample calls visit for n different fields, or all if there are fewer, chosen
// uniformly at random. Their order is not random. visit must not change the hash.
func (h *Hash) Sample(src *rng.Source, n int, visit func(field, v Value)) {
	if n <= 0 {
		return
	}
	if !h.packed() && n < h.Len()/3 {
		h.sampleFew(src, n, visit)
		return
	}
	left := h.live()
	h.Each(func(field, v Value) bool {
		if n >= left || src.Uint64n(uint64(left)) < uint64(n) {
			visit(field, v)
			n--
		}
		left--
		return n > 0
	})
}

// fewTries is the number of draws per requested field after which sampleFew falls back to scanning the table.
const fewTries = 10

// sampleFew visits n distinct random fields of a much larger table. It draws at random and retries on duplicates.
func (h *Hash) sampleFew(src *rng.Source, n int, visit func(field, v Value)) {
	d := h.table().Dict()
	seen := make(map[offheap.Ref]struct{}, n)
	for range n * fewTries {
		r := d.Random(h.Heap, src)
		rec := dict.At(h.Heap, r)
		if _, again := seen[r]; again || h.dead(rec) {
			continue
		}
		seen[r] = struct{}{}
		visit(listpack.TextEntry(rec.Key()), valueOf(h.Heap, rec))
		if len(seen) == n {
			return
		}
	}
	rest := h.liveExcept(seen)
	for n -= len(seen); n > 0 && len(rest) > 0; n-- {
		i := src.Uint64n(uint64(len(rest)))
		rec := dict.At(h.Heap, rest[i])
		visit(listpack.TextEntry(rec.Key()), valueOf(h.Heap, rec))
		rest[i] = rest[0]
		rest = rest[1:]
	}
}
