package chunk

import "encoding/binary"

// bitWriter appends bits to buf, from the lowest up.
type bitWriter struct {
	buf     []byte
	pending uint64
	used    int // bits of pending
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

func (w *bitWriter) bytes() []byte {
	return binary.LittleEndian.AppendUint64(w.buf, w.pending)[:len(w.buf)+(w.used+7)/8]
}

// bitReader reads what bitWriter wrote. Beyond the last whole word it reads zeros.
type bitReader struct {
	buf []byte
	at  uint64
}

func (r *bitReader) word(i uint64) uint64 {
	if i >= uint64(len(r.buf)/8) {
		return 0
	}
	return binary.LittleEndian.Uint64(r.buf[8*i:])
}

func (r *bitReader) read(width int) uint64 {
	x := r.word(r.at/64)>>(r.at%64) | r.word(r.at/64+1)<<(64-r.at%64)
	r.at += uint64(width)
	return x & (1<<width - 1)
}
