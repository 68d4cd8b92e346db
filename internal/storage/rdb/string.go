package rdb

import (
	"encoding/binary"
	"math"

	"sigrun/internal/base/lzf"
	"sigrun/internal/base/num"
	"sigrun/internal/sys/offheap"
)

// String reads a string in any encoding. The slice is valid until the next call.
func (r *Reader) String() ([]byte, error) {
	p, v, isInt, err := r.StringOrInt()
	if isInt {
		r.plain = num.AppendInt(scratch(r.plain), v)
		return r.plain, nil
	}
	return p, err
}

// KeptString is like String, but the slice stays valid while numbers are read. A short string is copied into *buf for
// that.
func (r *Reader) KeptString(buf *[]byte) ([]byte, error) {
	p, err := r.String()
	if len(p) > len(r.buf) { // it cannot lie in the buffer
		return p, err
	}
	*buf = append((*buf)[:0], p...)
	return *buf, err
}

// AppendString appends a name, such as a key, to dst, which keeps its length on error.
func (r *Reader) AppendString(dst []byte) ([]byte, error) {
	n, special, err := r.length()
	r.expect(n, offheap.KeyWeight)
	switch {
	case err != nil:
		return dst, err
	case !special && n > uint64(r.end-r.pos) && r.src != nil && n <= math.MaxInt:
		return r.appendBytes(dst, int(n)) // avoids an intermediate copy
	case !special:
		p, err := r.Bytes(n)
		return append(dst, p...), err
	case n == encLZF:
		size, n, err := r.packedLens()
		if err == nil {
			r.expect(n, offheap.KeyWeight)
			err = r.reserveLZF(size, n)
		}
		if err != nil {
			return dst, err
		}
		return r.appendLZF(dst, size, n)
	}
	v, err := r.intString(n)
	if err != nil {
		return dst, err
	}
	return num.AppendInt(dst, v), nil
}

// StringOrInt reads a string. If it is encoded as an integer, the result is v, with isInt set. Otherwise it is p, which
// is valid until the next call.
func (r *Reader) StringOrInt() (p []byte, v int64, isInt bool, err error) {
	n, special, err := r.length()
	switch {
	case err != nil:
		return nil, 0, false, err
	case !special:
		p, err = r.Bytes(n)
		return p, 0, false, err
	case n == encLZF:
		p, err = r.viewLZF()
		return p, 0, false, err
	}
	v, err = r.intString(n)
	return nil, v, err == nil, err
}

// intString reads an integer-encoded string whose encoding byte is enc.
func (r *Reader) intString(enc uint64) (int64, error) {
	switch enc {
	case encInt8:
		b, err := r.Byte()
		return int64(int8(b)), err
	case encInt16:
		p, err := r.Bytes(2)
		if err != nil {
			return 0, err
		}
		return int64(int16(binary.LittleEndian.Uint16(p))), nil
	case encInt32:
		v, err := r.Uint32()
		return int64(int32(v)), err
	}
	return 0, r.Corruptf("Unknown RDB string encoding type %d", enc-encInt8)
}

// packedLens reads the header of an LZF string: its compressed size, and its claimed uncompressed size.
func (r *Reader) packedLens() (size, n uint64, err error) {
	if size, err = r.Len(); err == nil {
		n, err = r.Len()
	}
	return size, n, err
}

// reserveLZF is Reserve for the results of packedLens. A size that cannot be true is left for the caller to report as
// damage.
func (r *Reader) reserveLZF(size, n uint64) error {
	if n/maxExpansion > size {
		return nil
	}
	return r.Reserve(n)
}

// viewLZF returns a view of an LZF string.
func (r *Reader) viewLZF() ([]byte, error) {
	size, n, err := r.packedLens()
	if err != nil {
		return nil, err
	}
	b := r.borrow(n) // first, because that may make room
	if err := r.reserveLZF(size, n); err != nil {
		return nil, err
	}
	if b != nil {
		return b, r.inflate(b, size)
	}
	r.plain, err = r.appendLZF(scratch(r.plain), size, n)
	return r.plain, err
}

// appendLZF decompresses the next size bytes, and appends the n resulting bytes to dst.
func (r *Reader) appendLZF(dst []byte, size, n uint64) ([]byte, error) {
	p, err := r.Bytes(size)
	if err != nil {
		return dst, err
	}
	if n <= math.MaxInt {
		if dst, err = lzf.Append(dst, p, int(n)); err == nil {
			return dst, nil
		}
	}
	return dst, r.Corruptf("Invalid LZF compressed string")
}

// SkipString skips a string. It allocates only for compressed strings larger than the buffer. It detects the same
// corruption as String, unless r.skimming is set.
func (r *Reader) SkipString() error {
	n, special, err := r.length()
	switch {
	case err != nil:
		return err
	case !special:
		return r.discard(n)
	case n != encLZF:
		_, err := r.intString(n)
		return err
	}
	size, n, err := r.packedLens()
	if err != nil {
		return err
	}
	r.saved += int64(n) - int64(size)
	p, err := r.Bytes(size)
	if err != nil || r.skimming {
		return err
	}
	if got, err := lzf.Len(p); err != nil || uint64(got) != n {
		return r.Corruptf("Invalid LZF compressed string")
	}
	return nil
}
