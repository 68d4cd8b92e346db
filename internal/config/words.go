package config

import (
	"strings"

	"sigrun/internal/net/resp"
)

// blanks are the bytes that C calls white space.
const blanks = " \t\n\v\f\r"

// SplitWords takes a line of a config file apart, or any that is written like one, as
// [resp.AppendWords] does. The line ends at a NUL byte, as C's strings do.
func SplitWords(line string) (words []string, ok bool) {
	line, _, _ = strings.Cut(line, "\x00")
	views, ok := resp.AppendWords(nil, append([]byte(line), 0))
	if !ok {
		return nil, false
	}
	for _, v := range views {
		words = append(words, string(v))
	}
	return words, true
}

// Word formats s as one word of a config file, quoting it if it contains quotes. s must not contain white space.
func Word(s string) string {
	if strings.ContainsAny(s, `"'`) {
		return quote(s)
	}
	return s
}

// quote is s as one word of a config file, in double quotes.
func quote(s string) string { return string(resp.AppendQuoted(nil, []byte(s))) }
