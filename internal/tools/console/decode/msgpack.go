package decode

import "fmt"

// readMessagePack follows github.com/msgpack/msgpack/blob/master/spec.md. The tags of one type lie side by side, and
// each doubles the size of the one before.
func readMessagePack(r *reader) *node {
	next := func() *node { return readMessagePack(r) }
	length := func(size int) int { return int(r.bigEndian(size)) }
	extension := func(size int) *node { return scalar(fmt.Sprintf("extension %d: %x", r.signed(1), r.take(size))) }
	switch tag := r.byte(); {
	case tag <= 0x7f || tag >= 0xe0:
		return scalar(int8(tag))
	case tag <= 0x8f:
		return r.pairs(object(""), int(tag&0x0f), next)
	case tag <= 0x9f:
		return r.elements(list(""), int(tag&0x0f), next)
	case tag <= 0xbf:
		return quoted(r.take(int(tag & 0x1f)))
	case tag == 0xc0:
		return scalar("null")
	case tag == 0xc1:
		return r.fail("an unknown tag")
	case tag <= 0xc3:
		return scalar(tag == 0xc3)
	case tag <= 0xc6:
		return quoted(r.counted(1 << (tag - 0xc4)))
	case tag <= 0xc9:
		return extension(length(1 << (tag - 0xc7)))
	case tag == 0xca:
		return r.float32()
	case tag == 0xcb:
		return r.float64()
	case tag <= 0xcf:
		return scalar(r.bigEndian(1 << (tag - 0xcc)))
	case tag <= 0xd3:
		return scalar(r.signed(1 << (tag - 0xd0)))
	case tag <= 0xd8:
		return extension(1 << (tag - 0xd4))
	case tag <= 0xdb:
		return quoted(r.counted(1 << (tag - 0xd9)))
	case tag <= 0xdd:
		return r.elements(list(""), length(2<<(tag-0xdc)), next)
	default:
		return r.pairs(object(""), length(2<<(tag-0xde)), next)
	}
}
