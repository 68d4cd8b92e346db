package tracking

import (
	"encoding/binary"
	"slices"
)

// idSize is the size of an id in an entry, in bytes.
const idSize = 8

// An entry with up to fewIDs client IDs stores just the IDs, sorted. A larger entry has a header (the number of IDs,
// and how many are sorted), the sorted IDs, an unsorted tail of recent IDs, and spare capacity. The tail keeps inserts
// cheap when all clients re-read a popular key right after it changes.
const (
	fewIDs     = 8
	headerSize = 8
	maxLoose   = 128 // maximum number of IDs in the unsorted tail
)

// holders is the value of a table entry: the IDs of the clients that may have cached the key. It is edited in place.
type holders []byte

// newSize returns the size in bytes to which a full entry with n IDs grows.
func newSize(n int) int {
	if n < fewIDs {
		return (n + 1) * idSize
	}
	return headerSize + (n+n/2)*idSize
}

func (h holders) few() bool { return len(h) <= fewIDs*idSize }

// ids splits h into its sorted IDs, its unsorted tail and its spare capacity.
func (h holders) ids() (ordered, loose, room []byte) {
	if h.few() {
		return h, nil, nil
	}
	n, inOrder := int(binary.LittleEndian.Uint32(h)), int(binary.LittleEndian.Uint32(h[4:]))
	all := h[headerSize:]
	return all[:inOrder*idSize], all[inOrder*idSize : n*idSize], all[n*idSize:]
}

func (h holders) setCounts(n, ordered int) {
	binary.LittleEndian.PutUint32(h, uint32(n))
	binary.LittleEndian.PutUint32(h[4:], uint32(ordered))
}

// has reports whether h contains id.
func (h holders) has(id uint64) bool {
	ordered, loose, _ := h.ids()
	for ; len(loose) > 0; loose = loose[idSize:] {
		if binary.LittleEndian.Uint64(loose) == id {
			return true
		}
	}
	_, found := find(ordered, id)
	return found
}

// add adds an id that is not there yet, and reports false if there is no room.
func (h holders) add(id uint64) bool {
	ordered, loose, room := h.ids()
	if len(room) == 0 {
		return false
	}
	binary.LittleEndian.PutUint64(room, id)
	loose = loose[:len(loose)+idSize]
	h.setCounts((len(ordered)+len(loose))/idSize, len(ordered)/idSize)
	if len(loose) == maxLoose*idSize {
		h.order()
	}
	return true
}

// order merges the unsorted tail into the sorted IDs.
func (h holders) order() {
	ordered, loose, _ := h.ids()
	if len(loose) == 0 {
		return
	}
	var buf [maxLoose]uint64
	late := appendIDs(buf[:0], loose)
	slices.Sort(late)
	all := ordered[:len(ordered)+len(loose)]
	for end := len(all); len(late) > 0; end -= idSize {
		last := late[len(late)-1]
		if n := len(ordered); n > 0 && binary.LittleEndian.Uint64(ordered[n-idSize:]) > last {
			copy(all[end-idSize:end], ordered[n-idSize:])
			ordered = ordered[:n-idSize]
			continue
		}
		binary.LittleEndian.PutUint64(all[end-idSize:], last)
		late = late[:len(late)-1]
	}
	h.setCounts(len(all)/idSize, len(all)/idSize)
}

// fill makes h, which is new, hold the ids of old and another one.
func (h holders) fill(old holders, id uint64) {
	old.order()
	ids, _, _ := old.ids()
	if h.few() {
		at, _ := find(ids, id)
		copy(h, ids[:at])
		binary.LittleEndian.PutUint64(h[at:], id)
		copy(h[at+idSize:], ids[at:])
		return
	}
	copy(h[headerSize:], ids)
	h.setCounts(len(ids)/idSize, len(ids)/idSize)
	h.add(id)
}

// take appends all ids in ascending order.
func (h holders) take(ids []uint64) []uint64 {
	h.order()
	ordered, _, _ := h.ids()
	return appendIDs(ids, ordered)
}

func appendIDs(dst []uint64, ids []byte) []uint64 {
	for ; len(ids) > 0; ids = ids[idSize:] {
		dst = append(dst, binary.LittleEndian.Uint64(ids))
	}
	return dst
}

// find binary-searches the sorted ids, and returns the byte offset where id is or belongs.
func find(ids []byte, id uint64) (at int, found bool) {
	low, high := 0, len(ids)/idSize
	for low < high {
		mid := (low + high) / 2
		switch v := binary.LittleEndian.Uint64(ids[mid*idSize:]); {
		case v == id:
			return mid * idSize, true
		case v < id:
			low = mid + 1
		default:
			high = mid
		}
	}
	return low * idSize, false
}
