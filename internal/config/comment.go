package config

import "strings"

// Like Valkey, Sigrun knows only comments that fill a line, because a password or a pattern may contain "#". So a
// comment after a setting becomes further arguments, and the error that follows does not show the cause.

// commentHint follows the reason of an error in a line that seems to end with a comment.
const commentHint = "The '#' does not start a comment here. Move the comment to a line of its own."

// hint returns a further line for the report of an error in ln, or "".
func (ln *line) hint() string {
	switch {
	case ln.endsWithComment():
		return "\n" + commentHint
	case strings.Contains(ln.text, "\ufeff"):
		return "\nThe line contains a byte order mark (U+FEFF), which may only begin a file."
	case strings.Contains(ln.text, "\u00a0"):
		return "\nThe line contains a no-break space (U+00A0). Replace it with a space."
	}
	return ""
}

// notText returns why a line can't be read, even as a comment, or "". Either byte could hide the settings after it.
func notText(line string) (reason string) {
	switch {
	case strings.Contains(line, "\x00"):
		return "The line contains a NUL byte, as UTF-16 without a byte order mark does. Save the file as UTF-8."
	case strings.Contains(line, "\r"):
		return "The line contains a carriage return without a line feed. Save the file with LF or CRLF line ends."
	}
	return ""
}

// endsWithComment reports whether the line has a word outside of quotes that starts with "#" and is unlikely to be a
// value. The first argument and the hash of a user's password are likely values, unless they are a bare "#".
func (ln *line) endsWithComment() bool {
	for i := 1; i < len(ln.text); i++ {
		if ln.text[i] != '#' || !strings.ContainsRune(blanks, rune(ln.text[i-1])) {
			continue
		}
		before, outsideQuotes := SplitWords(ln.text[:i])
		if !outsideQuotes || len(before) == 0 {
			continue
		}
		word := strings.Fields(ln.text[i:])[0]
		isHash := strings.EqualFold(before[0], "user") && strings.Trim(word[1:], "0123456789abcdefABCDEF") == ""
		if word == "#" || len(before) > 1 && !isHash {
			return true
		}
	}
	return false
}
