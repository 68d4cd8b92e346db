package dict

import (
	"encoding/binary"
	"unsafe"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// Kind is the type and encoding of a record's value. This package defines the kinds below KindOther, because the layout
// of a record depends on them. The kinds from KindOther to 255 are the caller's, and have a word of 56 bits as their
// value.
type Kind uint8

// Kinds of values.
const (
	KindRaw   Kind = iota // bytes
	KindLoose             // like KindRaw, but the bytes have been modified in place
	KindInt8              // integers, little endian, of 1, 2, 3, 4, 5, 6 and 8 bytes
	KindInt16
	KindInt24
	KindInt32
	KindInt40
	KindInt48
	KindInt64
	KindBlob // bytes in a block of their own: ref and length, 8 bytes each
	KindWord // a word of 64 bits, such as a score
	KindKey  // the key is all there is: a member of a set

	KindOther Kind = kindMask // the first of the caller's kinds
	KindTimed Kind = 255      // the caller's last kind: a value whose elements can expire
)

// Residency says how a value is stored, independently of its Kind. The record has only two bits for it, and all four
// values are taken.
type Residency uint8

// The residencies. From Compressed on, the record holds a stub in place of the value: StubSize bytes in which the
// caller notes where the value is. Only KindBlob and the caller's kinds can have a stub.
const (
	Plain          Residency = iota // in memory, in the encoding that the Kind describes
	Incompressible                  // like Plain, but known not to compress
	Compressed
	Cold // on disk

	Residencies = 4
	StubSize    = 15
)

const (
	kindMask       = 0x0f
	flagExpiry     = 0x10
	flagEpoch      = 0x20
	residencyShift = 6
	headerSize     = 4
	keyHeader      = 1 // header bytes of a KindKey record, which has no access bits
	expirySize     = 8
)

// layouts has, for each flags byte, the offset of klen and the size of a value that has no vlen.
var layouts [256]struct{ klenAt, payload uint8 }

func init() {
	payloads := [kindMask + 1]uint8{
		KindInt8: 1, KindInt16: 2, KindInt24: 3, KindInt32: 4, KindInt40: 5, KindInt48: 6, KindInt64: 8,
		KindBlob: 16, KindWord: 8, KindOther: 7,
	}
	for flags := range layouts {
		l, kind := &layouts[flags], Kind(flags&kindMask)
		l.klenAt, l.payload = headerSize, payloads[kind]
		switch kind {
		case KindKey:
			l.klenAt = keyHeader
		case KindOther:
			l.klenAt++
		}
		if flags&flagExpiry != 0 {
			l.klenAt += expirySize
		}
		if Residency(flags>>residencyShift) >= Compressed {
			l.payload = max(l.payload, StubSize) // a value returns to Plain without moving its record
		}
	}
}

// Rec is a record in its block:
//
//	+----------+------------+--------------+-----------+------+--------+-----+-------+
//	| flags u8 | access u24 | [expiry u64] | [kind u8] | klen | [vlen] | key | value |
//	+----------+------------+--------------+-----------+------+--------+-----+-------+
//
// From the lowest bit on, flags has 4 bits of kind, whether there is an expiry, the snapshot's epoch bit, and 2 bits of
// residency. If the 4 bits say KindOther, the kind has a byte of its own. That costs no memory, because the word of
// such a record is a byte shorter: it holds a Ref, which needs only 40 bits.
//
// access belongs to the eviction policy, and expiry is in Unix milliseconds. A record of KindKey has neither. klen and
// vlen are varints, and only KindRaw and KindLoose have a vlen.
//
// A Rec is a view, which is valid until its block is freed.
type Rec struct{ p unsafe.Pointer }

// At is the record in block r.
func At(h *offheap.Heap, r offheap.Ref) Rec { return Rec{h.Ptr(r)} }

// In is the record whose Bytes have been copied to the beginning of b.
func In(b []byte) Rec { return Rec{unsafe.Pointer(&b[0])} }

func (r Rec) flags() *uint8 { return (*uint8)(r.p) }

// Kind is the kind of r's value.
func (r Rec) Kind() Kind {
	if kind := Kind(*r.flags() & kindMask); kind != KindOther {
		return kind
	}
	return *r.otherKind()
}

func (r Rec) otherKind() *Kind { return (*Kind)(unsafe.Add(r.p, layouts[*r.flags()].klenAt-1)) }

// IsString reports whether r's kind is KindBlob or below.
func (r Rec) IsString() bool { return Kind(*r.flags()&kindMask) <= KindBlob }

// Residency returns how r's value is stored: plain, compressed or on disk.
func (r Rec) Residency() Residency { return Residency(*r.flags() >> residencyShift) }

// HasStub reports whether r holds a stub in place of its value.
func (r Rec) HasStub() bool { return r.Residency() >= Compressed }

// SetResidency records how r's value is stored. If r had a stub, the caller then fills Value. A record cannot get a
// stub in this way, because its block may be too small.
func (r Rec) SetResidency(p Residency) {
	invariant.Assert(p < Compressed || r.HasStub(), "a plain record has no room for a stub")
	*r.flags() = *r.flags()&(1<<residencyShift-1) | uint8(p)<<residencyShift
}

// HasExpiry reports whether r expires.
func (r Rec) HasExpiry() bool { return *r.flags()&flagExpiry != 0 }

// Expiry is when r expires; r must have an expiry.
func (r Rec) Expiry() clock.UnixMilli {
	return *(*clock.UnixMilli)(unsafe.Add(r.p, headerSize))
}

// SetExpiry changes the expiry of a record that has one.
func (r Rec) SetExpiry(ms clock.UnixMilli) {
	*(*clock.UnixMilli)(unsafe.Add(r.p, headerSize)) = ms
}

// Epoch returns r's epoch bit, 0 or 1, from which a snapshot tells whether it still has to save r.
func (r Rec) Epoch() uint8 { return *r.flags() & flagEpoch >> 5 }

// SetEpoch sets r's snapshot epoch bit.
func (r Rec) SetEpoch(bit uint8) { *r.flags() = *r.flags()&^flagEpoch | bit<<5 }

// Access is the eviction policy's 24 bits.
func (r Rec) Access() uint32 { return *(*uint32)(r.p) >> 8 }

// SetAccess sets the eviction policy's 24 bits.
func (r Rec) SetAccess(v uint32) { *(*uint32)(r.p) = *(*uint32)(r.p)&0xff | v<<8 }

func uvarintLen(n int) int {
	l := 1
	for n >= 0x80 {
		n >>= 7
		l++
	}
	return l
}

func (r Rec) uvarint(off int) (n, next int) {
	b := *(*uint8)(unsafe.Add(r.p, off))
	if b < 0x80 {
		return int(b), off + 1
	}
	n = int(b & 0x7f)
	for shift := 7; ; shift += 7 {
		off++
		b = *(*uint8)(unsafe.Add(r.p, off))
		n |= int(b&0x7f) << shift
		if b < 0x80 {
			return n, off + 1
		}
	}
}

// layout returns the offset of r's key, and the lengths of the key and the value.
func (r Rec) layout() (key, klen, vlen int) {
	f := *r.flags()
	off := int(layouts[f].klenAt)
	klen, off = r.uvarint(off)
	if f&kindMask <= uint8(KindLoose) {
		vlen, off = r.uvarint(off)
	} else {
		vlen = int(layouts[f].payload)
	}
	return off, klen, vlen
}

// Size is the number of bytes that r takes, as Shape.Size.
func (r Rec) Size() int {
	key, klen, vlen := r.layout()
	return key + klen + vlen
}

// Bytes is a view of the whole record.
func (r Rec) Bytes() []byte { return unsafe.Slice((*byte)(r.p), r.Size()) }

// Key is a view of r's key.
func (r Rec) Key() []byte {
	off, klen, _ := r.layout()
	return unsafe.Slice((*byte)(unsafe.Add(r.p, off)), klen)
}

func (r Rec) hasKey(key []byte) bool {
	f := *r.flags()
	off := int(layouts[f].klenAt)
	klen := int(*(*uint8)(unsafe.Add(r.p, off)))
	if klen < 0x80 { // the common case, without a call
		if klen != len(key) {
			return false
		}
		off++
		if f&kindMask <= uint8(KindLoose) {
			for *(*uint8)(unsafe.Add(r.p, off)) >= 0x80 {
				off++
			}
			off++
		}
	} else {
		off, klen, _ = r.layout()
		if klen != len(key) {
			return false
		}
	}
	return unsafe.String((*byte)(unsafe.Add(r.p, off)), klen) == unsafe.String(unsafe.SliceData(key), klen)
}

// Value is a view of r's inline value: the bytes of a raw one, the payload of
// any other.
func (r Rec) Value() []byte {
	off, klen, vlen := r.layout()
	return unsafe.Slice((*byte)(unsafe.Add(r.p, off+klen)), vlen)
}

// IsInt reports whether r's value is an integer.
func (r Rec) IsInt() bool { k := Kind(*r.flags() & kindMask); return k >= KindInt8 && k <= KindInt64 }

// Int is the value of a record that IsInt.
func (r Rec) Int() int64 {
	v := r.Value()
	var b [8]byte
	copy(b[:], v)
	shift := 64 - 8*uint(len(v))
	return int64(binary.LittleEndian.Uint64(b[:])<<shift) >> shift
}

// IntKind is the smallest kind that holds n.
func IntKind(n int64) Kind {
	m := n ^ n>>63 // the magnitude's bits
	switch {
	case m < 1<<7:
		return KindInt8
	case m < 1<<15:
		return KindInt16
	case m < 1<<23:
		return KindInt24
	case m < 1<<31:
		return KindInt32
	case m < 1<<39:
		return KindInt40
	case m < 1<<47:
		return KindInt48
	}
	return KindInt64
}

// PutInt writes n into a value of kind IntKind(n) or wider.
func PutInt(v []byte, n int64) {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], uint64(n))
	copy(v, b[:])
}

// Word is the value of a plain record of KindWord or of one of the caller's kinds.
func (r Rec) Word() uint64 {
	invariant.Assert(!invariant.Enabled || !r.HasStub(), "a compressed or cold value has no word")
	off, klen, vlen := r.layout()
	last := (*[8]byte)(unsafe.Add(r.p, off+klen+vlen-8)) // the record's last 8 bytes, of which the word has 7 or 8
	return binary.LittleEndian.Uint64(last[:]) >> (8 * (8 - vlen) & 63)
}

// SetWord changes what Word returns. It can also change one of the caller's kinds into another.
func (r Rec) SetWord(kind Kind, word uint64) {
	invariant.Assert(min(kind, KindOther) == Kind(*r.flags()&kindMask), "the new kind has another layout")
	PutWord(r.Value(), word)
	if kind >= KindOther {
		*r.otherKind() = kind
	}
}

// PutWord writes what Word reads into v, the value of a record.
func PutWord(v []byte, word uint64) {
	upper := uint(len(v) - 4) // in a word of 7 bytes, the halves overlap
	invariant.Assert(upper == 4 || upper == 3 && word < 1<<56, "a word does not fit its record")
	binary.LittleEndian.PutUint32(v, uint32(word))
	binary.LittleEndian.PutUint32(v[upper:], uint32(word>>(8*upper)))
}

// Shape describes a record's layout, without its content.
type Shape struct {
	Kind      Kind
	Residency Residency
	Len       int             // bytes of a raw value
	Expiry    clock.UnixMilli // negative: none
}

// Shape is the shape of r. Its Expiry is -1 if r has none.
func (r Rec) Shape() Shape {
	s := Shape{Kind: r.Kind(), Residency: r.Residency(), Len: len(r.Value()), Expiry: -1}
	if r.HasExpiry() {
		s.Expiry = r.Expiry()
	}
	return s
}

func (s Shape) flags() uint8 {
	flags := uint8(min(s.Kind, KindOther)) | uint8(s.Residency)<<residencyShift
	if s.Expiry >= 0 {
		flags |= flagExpiry
	}
	return flags
}

// Size is the number of bytes of a record of shape s with a key of klen bytes.
func (s Shape) Size(klen int) int {
	l := layouts[s.flags()]
	n := int(l.klenAt) + uvarintLen(klen) + klen
	if s.Kind <= KindLoose {
		return n + uvarintLen(s.Len) + s.Len
	}
	return n + int(l.payload)
}

// Write makes a record of shape s in p, which has at least s.Size bytes, with
// zero access and epoch bits, and returns its value for the caller to fill. The
// key may overlap p.
func (s Shape) Write(p unsafe.Pointer, key []byte) []byte {
	flags := s.flags()
	off, vlen := int(layouts[flags].klenAt), int(layouts[flags].payload)
	body := off + uvarintLen(len(key))
	if s.Kind <= KindLoose {
		vlen = s.Len
		body += uvarintLen(vlen)
	}
	buf := unsafe.Slice((*byte)(p), body+len(key)+vlen)
	copy(buf[body:], key) // before writing the header, because key may overlap buf
	if s.Kind == KindKey {
		buf[0] = flags
	} else {
		*(*uint32)(p) = uint32(flags)
	}
	if s.Kind >= KindOther {
		buf[off-1] = uint8(s.Kind)
	}
	if s.Expiry >= 0 {
		Rec{p}.SetExpiry(s.Expiry)
	}
	off += putUvarint(buf[off:], len(key))
	if s.Kind <= KindLoose {
		putUvarint(buf[off:], vlen)
	}
	return buf[body+len(key):]
}

func putUvarint(b []byte, n int) int {
	i := 0
	for n >= 0x80 {
		b[i] = byte(n) | 0x80
		n >>= 7
		i++
	}
	b[i] = byte(n)
	return i + 1
}
