package resp

import (
	"encoding/binary"

	"sigrun/internal/ds/listpack"
)

const (
	// moveSize is how many bytes one instruction copies.
	moveSize = 16
	// shortRoom is enough for the reply to any string that listpack.Short returns.
	shortRoom = 80
)

// Listpack appends up to n entries of lp, from the one at p on, each as a string. It
// returns the position of the next entry and how many it appended.
//
// Most elements are short, and a call to copy them costs more than the copy. So
// this loop moves a fixed number of bytes, and the next part overwrites the excess.
func (w *Writer) Listpack(lp []byte, p listpack.Pos, n int) (next listpack.Pos, done int) {
	fits := w.fits(len(lp))
	for ; done < n && p != listpack.End; done++ {
		b, after, short := listpack.Short(lp, p)
		at := len(w.Buf)
		if !short || !fits || cap(w.Buf)-at < shortRoom {
			p = w.anyEntry(lp, p)
			continue
		}
		room := (*[shortRoom]byte)(w.Buf[at : at+shortRoom])
		room[0] = '$'
		*(*[8]byte)(room[1:]) = heads[len(b)]
		start := 1 + int(headLens[len(b)])
		if len(b) <= moveSize && cap(b) >= moveSize {
			*(*[moveSize]byte)(room[start:]) = [moveSize]byte(b[:moveSize])
		} else {
			copy(room[start:], b)
		}
		end := start + len(b)
		binary.BigEndian.PutUint16(room[end:], '\r'<<8|'\n')
		w.Buf = w.Buf[:at+end+len(crlf)]
		p = after
	}
	return p, done
}

// anyEntry appends the entry at p and returns the position of the next one.
func (w *Writer) anyEntry(lp []byte, p listpack.Pos) listpack.Pos {
	e, next := listpack.GetNext(lp, p)
	if e.IsInt {
		w.BulkInt(e.Int)
	} else {
		w.Bulk(e.Bytes())
	}
	return next
}

// Entry appends the text of an entry of a listpack as a string.
func (w *Writer) Entry(e listpack.Entry) {
	if e.IsInt {
		w.BulkInt(e.Int)
	} else {
		w.Bulk(e.Bytes())
	}
}
