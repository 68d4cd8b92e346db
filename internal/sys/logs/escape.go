package logs

import "unicode/utf8"

const hexDigits = "0123456789abcdef"

// appendPlain appends s for a place between double quotes that knows no
// escapes.
func appendPlain(b []byte, s string) []byte {
	for i := range len(s) {
		switch c := s[i]; c {
		case '"':
			b = append(b, '\'')
		case '\n', '\r':
			b = append(b, ' ')
		default:
			b = append(b, c)
		}
	}
	return b
}

// escapeLetters are the letters of JSON's short escapes, by the byte that they
// stand for.
var escapeLetters = [256]byte{'"': '"', '\\': '\\', '\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't'}

// AppendJSON appends s as the content of a JSON string. JSON must be valid UTF-8, so an
// invalid byte becomes the code point with the same number.
func AppendJSON(b []byte, s string) []byte {
	for i := 0; i < len(s); {
		c := s[i]
		r, size := utf8.DecodeRuneInString(s[i:])
		switch letter := escapeLetters[c]; {
		case letter != 0:
			b = append(b, '\\', letter)
		case c < ' ', r == utf8.RuneError && size == 1:
			b = append(b, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		default:
			b = append(b, s[i:i+size]...)
		}
		i += size
	}
	return b
}
