// Package textfiletest has the forms in which people save a text, for the tests of those who read files.
package textfiletest

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Forms returns a text as various editors and shells save it, by the name of the form.
func Forms(text string) map[string][]byte {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string][]byte{
		"clean":             []byte(text),
		"byte order mark":   []byte("\ufeff" + text),
		"CRLF":              []byte(crlf),
		"trailing blanks":   []byte(strings.ReplaceAll(text, "\n", " \t\n") + " \n"),
		"UTF-16 and CRLF":   encode(binary.LittleEndian, crlf),
		"big-endian UTF-16": encode(binary.BigEndian, text),
	}
}

func encode(order binary.AppendByteOrder, text string) (b []byte) {
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = order.AppendUint16(b, unit)
	}
	return b
}
