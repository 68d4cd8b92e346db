package dict

import (
	"bytes"
	"math/bits"
	"unsafe"

	"sigrun/internal/sys/offheap"
)

// Compare calls visit for each record of t, in the order of Each, with whether o has its key too. It stops if visit
// returns false. visit may insert into o the key that it is called for.
//
// Both tables are ordered by the same hash. So if they are of similar size, it walks them side by side like a merge
// join, and pairs the records by their tags. Then few keys have to be hashed.
func (t Root) Compare(o *Dict, visit func(r offheap.Ref, found bool) bool) {
	h, d := t.Heap, t.Dict()
	if o.Len() == 0 || d.Len() == 0 || o.Len() > 2*d.Len() {
		var room [BatchCap]offheap.Ref
		for pos, more := uint64(0), true; more; {
			var refs []offheap.Ref
			refs, pos = t.NextBatch(pos, room[:0])
			more = o.FindEach(h, refs, visit) && pos != 0
		}
		return
	}

	// These hold the buckets of o that overlap the present bucket of t. The last of them begins at index last.
	refs, tags := make([]offheap.Ref, 0, BatchCap), make([]byte, 0, BatchCap)
	last, covered := 0, uint64(0)
	started := false
	mine, myTags := make([]offheap.Ref, 0, BatchCap), make([]byte, 0, BatchCap)
	partners := make([]offheap.Ref, 0, BatchCap) // for each of mine, a record of o with the same tag, or 0
	for pos, more := uint64(0), true; more; more = pos != 0 {
		var bucket unsafe.Pointer
		bucket, pos = d.bucketAt(h, pos)
		mine, myTags = appendTagged(h, bucket, mine, myTags[:0])
		if last > 0 {
			refs, tags, last = refs[:copy(refs, refs[last:])], tags[:copy(tags, tags[last:])], 0
		}
		for ; !started || covered-1 < pos-1; started = true { // the end of a table is position 0
			last = len(refs)
			bucket, covered = o.bucketAt(h, covered)
			refs, tags = appendTagged(h, bucket, refs, tags)
		}
		for _, tag := range myTags {
			var partner offheap.Ref
			if i := bytes.IndexByte(tags, tag); i >= 0 {
				partner = refs[i]
			}
			partners = append(partners, partner)
		}
		if len(mine) >= ahead || pos == 0 {
			if !o.confirm(h, mine, partners, visit) {
				return
			}
			mine, partners = mine[:0], partners[:0]
		}
	}
}

// confirm tells visit whether d has the key of each record. A record without a partner is known to be missing.
func (d *Dict) confirm(h *offheap.Heap, refs, partners []offheap.Ref, visit func(offheap.Ref, bool) bool) bool {
	if d.Len() > maxCachedRecords {
		for i, r := range refs {
			PrefetchRef(h, r)
			PrefetchRef(h, partners[i])
		}
	}
	var p Pos
	for i, r := range refs {
		found := partners[i] != 0
		if found {
			key := At(h, r).Key()
			found = At(h, partners[i]).hasKey(key) || d.Find(h, Hash(key), key, &p)
		}
		if !visit(r, found) {
			return false
		}
	}
	return true
}

// appendTagged is appendRefs that also appends the tag of each record.
func appendTagged(h *offheap.Heap, b unsafe.Pointer, refs []offheap.Ref, tags []byte) ([]offheap.Ref, []byte) {
	for m := usedSlots(b); m != 0; m &= m - 1 {
		s := bits.TrailingZeros(m)
		refs, tags = append(refs, loadRef(refAt(b, s))), append(tags, *tagAt(b, s))
	}
	for link := refAt(b, slots-1); *chained(b) != 0 && loadRef(link) != 0; {
		c := h.Ptr(loadRef(link))
		for s := range childSlots {
			if tag := *childTagAt(c, s); tag != 0 {
				refs, tags = append(refs, loadRef(refAt(c, s))), append(tags, tag)
			}
		}
		link = unsafe.Add(c, childNext)
	}
	return refs, tags
}
