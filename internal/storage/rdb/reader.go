package rdb

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"math/bits"
	"strconv"

	"sigrun/internal/base/crc64"
	"sigrun/internal/sys/offheap"
)

const (
	bufferSize = 64 << 10
	// firstStep is how many bytes are first allocated for a long string, whose length is not trusted. Each further step
	// doubles the buffer.
	firstStep = 256 << 10
	// maxKept bounds the scratch memory that stays with a Reader.
	maxKept = 1 << 20
)

// Reader decodes an RDB stream or a DUMP body. It trusts no length: it allocates in steps as the bytes arrive, and for
// a compressed string only after finding its true size.
//
// Returned slices are valid only until the next call. Errors are of type *Error, and final. It is not safe for
// concurrent use.
type Reader struct {
	// CheckRoom, unless nil, returns an error if size more bytes do not fit into memory. See Reserve. Reset clears it.
	CheckRoom func(size int) error
	// Expect, unless nil, is told the size of a piece (see package offheap) before it is read. Reset clears it.
	Expect    func(size int)
	unchecked uint64 // the bytes of Reserve since the last call of CheckRoom

	src    io.Reader // nil if buf holds the whole input
	buf    []byte
	pos    int   // buf[pos:end] is read and not consumed
	end    int   //
	base   int64 // offset of buf[0]
	srcErr error // the error or io.EOF that src returned

	saved    int64 // how many bytes compression has saved in the strings that SkipString has passed
	skimming bool  // SkipString does not look into compressed strings; Reset clears it

	summing bool
	summed  int // buf[:summed] is in crc
	crc     uint64

	recording []byte // gets the consumed bytes during AppendPayload; nil otherwise
	recorded  int    // buf[:recorded] is in recording

	long  []byte // buffer for a string that doesn't fit in buf
	plain []byte // buffer for a decompressed string or a formatted integer

	space *offheap.Space // see Borrow
	block offheap.Pin    // pins the last string that was read into space

	file *fileState // state shared by the file's Readers; nil until needed
}

// NewReader returns a Reader over src, which it reads ahead.
func NewReader(src io.Reader) *Reader {
	return &Reader{src: src, buf: make([]byte, bufferSize)}
}

// NewBytesReader returns a Reader over p, which must not change meanwhile.
func NewBytesReader(p []byte) *Reader {
	r := &Reader{}
	r.Reset(p)
	return r
}

// Reset makes r read p, from offset 0, and keeps r's scratch memory and what it
// knows of its file.
func (r *Reader) Reset(p []byte) {
	*r = Reader{buf: p, end: len(p), long: r.long, plain: r.plain, file: r.file}
}

// Clear makes r drop its input and what it has borrowed. It keeps only scratch memory of a moderate size.
func (r *Reader) Clear() {
	r.Borrow(nil)
	*r = Reader{long: scratch(r.long), plain: scratch(r.plain)}
}

// Offset is the number of bytes consumed.
func (r *Reader) Offset() int64 { return r.base + int64(r.pos) }

// buffered is what was read and not consumed.
func (r *Reader) buffered() []byte { return r.buf[r.pos:r.end] }

// Read implements io.Reader. It returns the bytes that have not been consumed yet, such as the commands after an RDB
// preamble.
func (r *Reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if r.fill(1) != nil {
		if r.srcErr != nil {
			return 0, r.srcErr
		}
		return 0, io.EOF
	}
	n := copy(p, r.buf[r.pos:r.end])
	r.pos += n
	return n, nil
}

// StartChecksum starts a checksum over everything that r consumes from here on.
func (r *Reader) StartChecksum() {
	r.summing, r.summed, r.crc = true, r.pos, 0
}

// Checksum is the CRC-64 of all that was consumed since StartChecksum.
func (r *Reader) Checksum() uint64 {
	r.sum()
	return r.crc
}

func (r *Reader) sum() {
	if r.summing {
		r.crc = crc64.Update(r.crc, r.buf[r.summed:r.pos])
		r.summed = r.pos
	}
}

func (r *Reader) record() {
	if r.recording != nil {
		r.recording = append(r.recording, r.buf[r.recorded:r.pos]...)
		r.recorded = r.pos
	}
}

// Corruptf returns an error for malformed input at the current offset. The message is logged, so it must not quote user
// data.
func (r *Reader) Corruptf(format string, args ...any) error {
	return &Error{Offset: r.Offset(), Kind: Corrupt, Msg: fmt.Sprintf(format, args...)}
}

// Refusef returns an error for input that this server does not support.
func (r *Reader) Refusef(format string, args ...any) error {
	return &Error{Offset: r.Offset(), Kind: Refused, Msg: fmt.Sprintf(format, args...)}
}

// Reserve returns an error if n more bytes do not fit into memory. Whoever is about to allocate more than the size of
// its input calls it. Small amounts are added up until they are worth a call of CheckRoom.
func (r *Reader) Reserve(n uint64) error {
	r.unchecked += min(n, math.MaxInt/2)
	if r.unchecked < maxKept || r.CheckRoom == nil {
		return nil
	}
	size := int(r.unchecked)
	r.unchecked = 0
	if err := r.CheckRoom(size); err != nil {
		return &Error{Offset: r.Offset(), Kind: Refused, Msg: "No memory for a value", Err: err}
	}
	return nil
}

// short returns the error for input that ends inside the item that starts at offset.
// A source that returns an *Error chooses the kind and the message itself.
func (r *Reader) short(offset int64) error {
	if own, ok := r.srcErr.(*Error); ok {
		return &Error{Offset: offset, Kind: own.Kind, Msg: own.Msg, Err: own.Err}
	}
	e := &Error{Offset: offset, Kind: Short, Msg: msgShort}
	if r.srcErr != nil && r.srcErr != io.EOF {
		e.Err = r.srcErr
	}
	return e
}

// fill ensures that buf holds at least n unread bytes, or fails.
func (r *Reader) fill(n int) error {
	if r.end-r.pos >= n {
		return nil
	}
	return r.refill(n)
}

func (r *Reader) refill(n int) error {
	if r.src == nil {
		return r.short(r.Offset())
	}
	r.sum()
	r.record()
	copy(r.buf, r.buf[r.pos:r.end])
	r.base += int64(r.pos)
	r.end -= r.pos
	r.pos, r.summed, r.recorded = 0, 0, 0
	for idle := 0; r.end < n; {
		if r.srcErr != nil {
			return r.short(r.Offset())
		}
		got, err := r.src.Read(r.buf[r.end:])
		r.end += got
		r.srcErr = err
		if got > 0 {
			idle = 0
			continue
		}
		idle++
		if idle == 100 && err == nil {
			r.srcErr = io.ErrNoProgress
		}
	}
	return nil
}

// Bytes returns the next n bytes.
func (r *Reader) Bytes(n uint64) ([]byte, error) {
	if n <= uint64(r.end-r.pos) || n <= uint64(len(r.buf)) && r.src != nil {
		if err := r.fill(int(n)); err != nil {
			return nil, err
		}
		p := r.buf[r.pos : r.pos+int(n)]
		r.pos += int(n)
		return p, nil
	}
	if r.src == nil || n > math.MaxInt {
		return nil, r.short(r.Offset())
	}
	if b, offset := r.borrow(n), r.Offset(); b != nil {
		if !r.full(b) {
			return nil, r.short(offset)
		}
		return b, nil
	}
	var err error
	r.long, err = r.appendBytes(scratch(r.long), int(n))
	return r.long, err
}

// scratch empties p for reuse, and gives it up if it has become too big.
func scratch(p []byte) []byte {
	if cap(p) > maxKept {
		return nil
	}
	return p[:0]
}

// appendBytes appends the next n bytes to dst. It grows dst as the bytes arrive, because n may be corrupt.
func (r *Reader) appendBytes(dst []byte, n int) ([]byte, error) {
	start, offset := len(dst), r.Offset()
	for step := firstStep; len(dst)-start < n; step = len(dst) - start {
		from := len(dst)
		dst = extend(dst, min(step, n-(from-start)))
		if !r.full(dst[from:]) {
			return dst[:start], r.short(offset)
		}
	}
	return dst, nil
}

// extend returns dst longer by n bytes of undefined content.
func extend(dst []byte, n int) []byte {
	if cap(dst)-len(dst) >= n {
		return dst[:len(dst)+n]
	}
	out := make([]byte, len(dst)+n)
	copy(out, dst)
	return out
}

// full fills p and reports whether there was enough.
func (r *Reader) full(p []byte) bool {
	_, err := io.ReadFull(r, p)
	return err == nil
}

// discard drops the next n bytes.
func (r *Reader) discard(n uint64) error {
	offset := r.Offset()
	for n > 0 {
		if r.fill(1) != nil {
			return r.short(offset)
		}
		step := min(n, uint64(r.end-r.pos))
		r.pos += int(step)
		n -= step
	}
	return nil
}

// Byte returns the next byte.
func (r *Reader) Byte() (byte, error) {
	if err := r.fill(1); err != nil {
		return 0, err
	}
	b := r.buf[r.pos]
	r.pos++
	return b, nil
}

// Uint32 returns 4 bytes, little endian.
func (r *Reader) Uint32() (uint32, error) {
	p, err := r.Bytes(4)
	if err != nil {
		return 0, err
	}
	return binary.LittleEndian.Uint32(p), nil
}

// Uint64 returns 8 bytes, little endian.
func (r *Reader) Uint64() (uint64, error) {
	p, err := r.Bytes(8)
	if err != nil {
		return 0, err
	}
	return binary.LittleEndian.Uint64(p), nil
}

// Millis returns a time in milliseconds, 8 bytes.
func (r *Reader) Millis() (int64, error) {
	v, err := r.Uint64()
	return int64(v), err
}

// BinaryDouble returns a score of 8 bytes.
func (r *Reader) BinaryDouble() (float64, error) {
	v, err := r.Uint64()
	return math.Float64frombits(v), err
}

// Double reads a score in the old text encoding: a length byte and text, or a single byte for NaN or an infinity.
func (r *Reader) Double() (float64, error) {
	n, err := r.Byte()
	if err != nil {
		return 0, err
	}
	switch n {
	case 255:
		return math.Inf(-1), nil
	case 254:
		return math.Inf(1), nil
	case 253:
		return math.NaN(), nil
	}
	p, err := r.Bytes(uint64(n))
	if err != nil {
		return 0, err
	}
	f, err := strconv.ParseFloat(string(p), 64)
	if err != nil {
		return 0, r.Corruptf("Invalid double in RDB")
	}
	return f, nil
}

// length reads a length as AppendLen writes it. If special is true, n is instead the encoding byte of an integer or LZF
// string.
func (r *Reader) length() (n uint64, special bool, err error) {
	b, err := r.Byte()
	if err != nil {
		return 0, false, err
	}
	switch {
	case b < len14:
		return uint64(b), false, nil
	case b < len32:
		low, err := r.Byte()
		return uint64(b&0x3f)<<8 | uint64(low), false, err
	case b == len32:
		v, err := r.Uint32()
		return uint64(bits.ReverseBytes32(v)), false, err // lengths are big endian
	case b == len64:
		v, err := r.Uint64()
		return bits.ReverseBytes64(v), false, err
	case b >= encInt8:
		return uint64(b), true, nil
	}
	return 0, false, r.Corruptf("Unknown length encoding %d in rdbLoadLen()", b>>6)
}

// Len returns a length, count or database number. It is what the file claims:
// never allocate by it.
func (r *Reader) Len() (uint64, error) {
	n, special, err := r.length()
	if special {
		return 0, r.Corruptf("Expected a length, found special encoding %d", n-encInt8)
	}
	return n, err
}
