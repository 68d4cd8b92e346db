package resp

import "sigrun/internal/base/num"

// Kind is the type of a reply: its first byte on the wire.
type Kind byte

// The kinds of replies.
const (
	SimpleString Kind = '+'
	Error        Kind = '-'
	Int          Kind = ':'
	Bulk         Kind = '$'
	Array        Kind = '*'
	Null         Kind = '_'
	Bool         Kind = '#'
	Double       Kind = ','
	BigNumber    Kind = '('
	BulkError    Kind = '!'
	Verbatim     Kind = '='
	Map          Kind = '%'
	Set          Kind = '~'
	Push         Kind = '>'
)

// AppendCommand appends a request with these arguments to dst.
func AppendCommand[T string | []byte](dst []byte, args ...T) []byte {
	dst = AppendHead(dst, Array, len(args))
	for _, a := range args {
		dst = append(append(AppendHead(dst, Bulk, len(a)), a...), crlf...)
	}
	return dst
}

// AppendHead appends the line that begins a string of n bytes, or an aggregate of n elements.
func AppendHead(dst []byte, kind Kind, n int) []byte {
	return append(num.AppendInt(append(dst, byte(kind)), int64(n)), crlf...)
}
