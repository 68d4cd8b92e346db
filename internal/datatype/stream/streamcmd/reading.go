package streamcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/net/resp"
)

// readLimits bound the reply of XREAD and XREADGROUP. Each is 0 for no limit.
type readLimits struct {
	count    int64 // entries of each stream
	maxCount int64 // entries of all streams
	maxSize  int64 // bytes of the whole reply, which its first entry may exceed
}

// reading builds the reply of XREAD or XREADGROUP. For each stream, call begin; then, while wants returns true, write
// an entry and call accept; then call endStream or endHistory.
type reading struct {
	w      *resp.Writer
	limits readLimits

	streams        int64 // number of completed streams in the reply
	total, entries int64 // entry counts of the whole reply and of the current stream
	full           bool  // MAXCOUNT or MAXSIZE has been reached, or the reply does not fit into memory

	// Where the reply, the present stream, its entries and its next entry begin in w.
	start, stream, list, next int
}

func newReading(w *resp.Writer, limits readLimits) reading {
	return reading{w: w, limits: limits, start: w.Mark()}
}

// begin begins the entries of one more stream.
func (r *reading) begin(key []byte) {
	r.stream, r.entries = r.w.Mark(), 0
	if !r.w.Proto3 {
		r.w.Array(2)
	}
	r.w.Bulk(key)
	r.list, r.next = r.w.Mark(), r.w.Mark()
}

// wants reports whether the present stream may have another entry.
func (r *reading) wants() bool { return !r.full && (r.limits.count == 0 || r.entries < r.limits.count) }

// accept counts the entry that has just been written, or takes it back if it is too large. It reports whether the
// entry stays.
func (r *reading) accept() bool {
	if r.tooLarge(r.entries + 1) {
		r.w.Buf, r.full = r.w.Buf[:r.next], true
		return false
	}
	r.next = r.w.Mark()
	r.entries++
	r.total++
	r.full = r.total == r.limits.maxCount || r.w.Overflowed
	return true
}

// tooLarge reports whether the reply exceeds maxSize if it ends here, with so many entries in the present stream.
func (r *reading) tooLarge(entries int64) bool {
	if r.limits.maxSize == 0 || r.total == 0 {
		return false
	}
	const headers = 2 * len("*\r\n") // array headers of the reply and the entry list, inserted later
	size := r.w.Mark() - r.start + headers + num.UintWidth(uint64(r.streams+1)) + num.UintWidth(uint64(entries))
	return int64(size) > r.limits.maxSize
}

// endStream ends the present stream, or takes it back if it has no entries. It reports whether it has any.
func (r *reading) endStream() bool {
	if r.entries == 0 {
		r.w.Buf = r.w.Buf[:r.stream]
		return false
	}
	r.keepStream()
	return true
}

// endHistory ends the current stream after reading a consumer's pending entries. Unlike endStream, it keeps a stream
// without entries if the limits allow.
func (r *reading) endHistory() {
	if r.entries == 0 && !r.full && !r.tooLarge(0) {
		r.keepStream()
	} else {
		r.endStream()
	}
}

func (r *reading) keepStream() {
	r.w.PatchArray(r.list, int(r.entries))
	r.streams++
}

// end ends the reply and reports whether there is any.
func (r *reading) end() bool {
	switch {
	case r.streams == 0:
		return false
	case r.w.Proto3:
		r.w.PatchMap(r.start, int(r.streams))
	default:
		r.w.PatchArray(r.start, int(r.streams))
	}
	return true
}
