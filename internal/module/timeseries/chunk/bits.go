package chunk

import "encoding/binary"

// bitWriter appends bits to buf in little-endian words, from the lowest bit up.
type bitWriter struct {
	buf     []byte
	pending uint64 // the bits that do not fill a word yet
	used    int    // number of bits in pending
}

// write appends x, which is below 2^width.
func (w *bitWriter) write(x uint64, width int) {
	w.pending |= x << (w.used & 63)
	w.used += width
	if w.used >= 64 {
		w.buf = binary.LittleEndian.AppendUint64(w.buf, w.pending)
		w.used -= 64
		w.pending = x >> uint(width-w.used)
	}
}

// words returns all that was written, padded with 1 to 64 zeros to a whole word.
func (w *bitWriter) words() []byte { return binary.LittleEndian.AppendUint64(w.buf, w.pending) }

// bytes returns all that was written, padded to a whole byte.
func (w *bitWriter) bytes() []byte { return w.words()[:len(w.buf)+(w.used+7)/8] }

// bitReader reads what bitWriter wrote. Beyond the last whole word it reads zeros.
type bitReader struct {
	buf []byte
	at  uint64 // the number of bits read
}

func (r *bitReader) word(i uint64) uint64 {
	if i >= uint64(len(r.buf)/8) {
		return 0
	}
	return binary.LittleEndian.Uint64(r.buf[8*i:])
}

// read takes up to 64 bits.
func (r *bitReader) read(width int) uint64 {
	i, shift := r.at/64, r.at%64
	x := r.word(i)>>shift | r.word(i+1)<<(64-shift)
	r.at += uint64(width)
	return x & (1<<width - 1)
}
