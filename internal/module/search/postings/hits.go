package postings

// Hit is a document id with a value. The value starts as a term's frequency, and a query turns it into a score.
type Hit struct {
	ID    uint64
	Value float64
}

// AnyField is the set of all fields.
const AnyField = ^uint64(0)

// AppendHits appends the current posting and those that follow in its block, up to the id last. It skips postings that
// have none of the fields, and leaves the iterator on the last posting read. dst must have capacity for BlockLen more
// hits.
func (it *Iterator) AppendHits(dst []Hit, last, fields uint64) []Hit {
	hits, first := dst[len(dst):len(dst)+BlockLen], it.at
	hits = hits[:it.readHits(hits, min(last, it.last))]
	if fields != AnyField {
		hits = it.keepInFields(hits, first, fields)
	}
	return dst[:len(dst)+len(hits)]
}

// readHits fills hits as far as the id last, which lies between the current one and the end of the block,
// and returns their number.
func (it *Iterator) readHits(hits []Hit, last uint64) (n int) {
	rows, rowBits, freqOffset := &it.data[0], it.layout.rowBits(), it.layout.freqOffset()
	gapMask, freqMask := maskOf(it.layout.gap), maskOf(it.layout.freq)
	id, at := it.ID-bitsAt(rows, it.at)&gapMask, it.at
	for ; id < last || n == 0; n++ {
		word := bitsAt(rows, at)
		id += word & gapMask
		hits[n] = Hit{id, float64(int64(word>>(freqOffset%64)&freqMask) + 1)}
		at += rowBits
	}
	if id > last {
		n--
	}
	it.ID = hits[n-1].ID
	it.at += uint(n-1) * rowBits
	return n
}

// keepInFields keeps the hits that occur in any of fields. at is the bit offset of the first hit's row.
func (it *Iterator) keepInFields(hits []Hit, at uint, fields uint64) []Hit {
	rows, rowBits, mask := &it.data[0], it.layout.rowBits(), maskOf(it.layout.fields)
	at += it.layout.fieldsOffset()
	n := 0
	for _, hit := range hits {
		hits[n] = hit
		if (bitsAt(rows, at)&mask^FirstField)&fields != 0 {
			n++
		}
		at += rowBits
	}
	return hits[:n]
}
