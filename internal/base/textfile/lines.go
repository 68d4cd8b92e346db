package textfile

import (
	"bytes"
	"strings"
)

// A lone CR ends a line too. Otherwise a comment would hide all that follows it.
var lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Lines returns the lines of a file, each after Trim. It fails with ErrNUL for a binary file, and for UTF-16 that has
// no byte order mark or follows other text.
func Lines(data []byte) ([]string, error) {
	text := Decode(data)
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, ErrNUL
	}
	lines := strings.Split(lineBreaks.Replace(string(text)), "\n")
	for i, line := range lines {
		lines[i] = Trim(line)
	}
	return lines, nil
}

// Trim removes the blanks, tabs and line breaks around a line, and the byte order mark that stands before it where
// files have been joined.
func Trim(line string) string { return strings.Trim(strings.TrimPrefix(line, "\ufeff"), " \t\r\n") }
