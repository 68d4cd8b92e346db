package index

import (
	"math"

	"sigrun/internal/module/search/document"
	"sigrun/internal/sys/offheap"
)

// Figures are what is needed to count and score a document. For most documents they fit beside the
// reference in the map of ids. A query then reads that map in order, and no records.
type Figures struct {
	Expiry  int64   // of the key in Unix milliseconds, or document.Never
	Score   float64 // the document's own weight
	Length  uint32  // the weighted number of words
	MaxFreq uint32  // the weighted count of the most frequent term
}

const (
	freqShift   = offheap.RefBits
	lengthShift = freqShift + 9
	packedBit   = 63
)

func (d Doc) figures() Figures {
	return Figures{int64(le.Uint64(d.b[atExpiry:])), float64(math.Float32frombits(le.Uint32(d.b[atScore:]))), le.Uint32(d.b[atLength:]), le.Uint32(d.b[atMaxFreq:])}
}

func unpack(word uint64) Figures {
	return Figures{document.Never, 1, uint32(word % (1 << packedBit) >> lengthShift), uint32(word % (1 << lengthShift) >> freqShift)}
}

// enlist puts document r into the map of ids.
func (x *Index) enlist(r offheap.Ref) {
	d := x.doc(r)
	f := d.figures()
	word := uint64(r) | uint64(f.MaxFreq)<<freqShift | uint64(f.Length)<<lengthShift | 1<<packedBit
	if unpack(word) != f {
		word = uint64(r)
	}
	x.byID.Set(x.Heap, d.ID(), word)
}

func (x *Index) ref(id uint64) offheap.Ref {
	return offheap.Ref(x.byID.Get(x.Heap, id) % (1 << offheap.RefBits))
}

// Figures returns those of a document. If there is none, its expiry lies before all times.
func (x *Index) Figures(id uint64) Figures {
	switch word := x.byID.Get(x.Heap, id); {
	case word>>packedBit != 0:
		return unpack(word)
	case word != 0:
		return x.doc(offheap.Ref(word)).figures()
	}
	return Figures{Expiry: math.MinInt64}
}
