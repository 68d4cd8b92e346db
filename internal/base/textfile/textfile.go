// Package textfile turns the bytes of a file that a person has typed or saved into text.
//
// Editors and shells on Windows begin a file with a byte order mark, and some save it as UTF-16. Every reader of such
// a file goes through this package. Files that only programs write, such as snapshots, do not.
package textfile

import (
	"bytes"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of r. A byte order mark is dropped, and UTF-16 after one becomes UTF-8. Without a mark
// the bytes stay as they are, because passwords and keys need not be UTF-8.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// Decode is NewReader for a file that has been read already.
func Decode(data []byte) []byte {
	text, _ := io.ReadAll(NewReader(bytes.NewReader(data))) // neither the reader nor the decoders fail
	return text
}
