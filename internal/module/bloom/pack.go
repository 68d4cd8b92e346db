package bloom

import "encoding/binary"

var le = binary.LittleEndian

// pack appends the fields of a struct in little-endian order, without padding.
func pack(dst []byte, fields any) []byte {
	dst, err := binary.Append(dst, le, fields)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return dst
}

// unpack is the reverse of pack. It consumes the start of src, and reports whether that was long enough.
func unpack(src *[]byte, fields any) bool {
	n, err := binary.Decode(*src, le, fields)
	*src = (*src)[n:]
	return err == nil
}
