// Package lenprefix writes and reads byte strings that follow their length as a uvarint.
package lenprefix

import "encoding/binary"

// Append appends the length of text, and then text.
func Append(dst, text []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

// Cut returns a view of the text that Append wrote at the start of src, and the rest of src. It does not check src,
// so it is not for input from outside.
func Cut(src []byte) (text, rest []byte) {
	n, head := binary.Uvarint(src)
	src = src[head:]
	return src[:n:n], src[n:]
}
