package prefixes

import (
	"bytes"
	"strings"
	"unicode"
)

// The placeholders that stand in a prefix for many segments.
const (
	Number = "{n}"     // a number, a date or an IPv4 address
	ID     = "{id}"    // a UUID, a digest, a token or a mail address
	Other  = "{other}" // any segment for which the tree had no room
	Empty  = "{empty}" // an empty last segment, to tell the key "a:" from the folder "a:"
)

const (
	maxSegment   = 64 // bytes; a longer segment is an ID
	minHexID     = 8  // minimum length of an ID of only hexadecimal digits and punctuation
	minToken     = 16 // minimum length of a token: an ID with other letters too
	minTokenRuns = 3  // minimum number of separate runs of digits in a token
	minSuffix    = 3  // minimum trailing digits that count as a number; "v2" and "i18" are names
)

// The classes of bytes.
const (
	digit = 1 << iota
	hexLetter
	punctuation
	atSign
	letter // everything else
)

func classOf(b byte) int {
	switch {
	case '0' <= b && b <= '9':
		return digit
	case 'a' <= b && b <= 'f', 'A' <= b && b <= 'F':
		return hexLetter
	case b == '-', b == '.', b == '{', b == '}':
		return punctuation
	case b == '@':
		return atSign
	}
	return letter
}

// byteClasses is classOf as a table, which has no branches to mispredict.
var byteClasses = func() (table [256]uint8) {
	for b := range table {
		table[b] = uint8(classOf(byte(b)))
	}
	return table
}()

// cut is bytes.Cut, except that it skips separators between a '{' and the next '}'. This keeps a hash tag such as
// {portal:co} in one segment.
func cut(name, separator []byte) (segment, rest []byte, found bool) {
	for from := 0; ; {
		before, after, ok := bytes.Cut(name[from:], separator)
		if !ok {
			return name, nil, false
		}
		isOpen := bytes.LastIndexByte(before, '{') > bytes.LastIndexByte(before, '}')
		if !isOpen || !bytes.ContainsRune(after, '}') {
			return name[:from+len(before)], after, true
		}
		from = len(name) - len(after) + bytes.IndexByte(after, '}')
	}
}

// appendShape appends a segment to dst, with placeholders for its identifiers. A hash tag that contains the separator
// is handled word by word, so {user:42} becomes {user:{n}}.
func appendShape(dst, segment, separator []byte) []byte {
	if !bytes.Contains(segment, separator) {
		return appendWord(dst, segment)
	}
	start := len(dst)
	for part := range bytes.SplitSeq(segment, separator) {
		for i := bytes.IndexAny(part, "{}"); i >= 0; i = bytes.IndexAny(part, "{}") {
			dst = append(appendWord(dst, part[:i]), part[i])
			part = part[i+1:]
		}
		dst = append(appendWord(dst, part), separator...)
	}
	dst = dst[:len(dst)-len(separator)]
	if len(dst)-start > maxSegment {
		return append(dst[:start], ID...)
	}
	return dst
}

// appendLabel appends what a segment contributes to the prefix of its row.
func appendLabel(dst, segment, separator []byte, isFolder bool) []byte {
	dst = appendShape(dst, segment, separator)
	switch {
	case isFolder:
		return append(dst, separator...)
	case len(segment) == 0:
		return append(dst, Empty...)
	}
	return dst
}

// appendWord appends word, which contains no separator. It substitutes a placeholder for a number, an ID or a numeric
// suffix.
func appendWord(dst, word []byte) []byte {
	if len(word) > maxSegment {
		return append(dst, ID...)
	}
	classes, runs, suffix := 0, 0, 0
	for _, b := range word {
		class := int(byteClasses[b])
		classes |= class
		if class != digit {
			suffix = 0
			continue
		}
		if suffix == 0 {
			runs++
		}
		suffix++
	}
	isHex := classes&^punctuation == digit|hexLetter && len(word) >= minHexID
	isToken := len(word) >= minToken && runs >= minTokenRuns
	isMail := classes&atSign != 0 && classes&punctuation != 0
	switch {
	case classes&^punctuation == digit:
		return append(dst, Number...)
	case isHex, isToken, isMail:
		return append(dst, ID...)
	case suffix >= minSuffix:
		return append(append(dst, word[:len(word)-suffix]...), Number...)
	}
	return append(dst, word...)
}

// Shape returns a key with placeholders for its identifiers, such as user:{n}:cart. separator must not be empty.
func Shape(key, separator string) string {
	var shape []byte
	for name := []byte(key); ; {
		segment, rest, found := cut(name, []byte(separator))
		shape = appendShape(shape, segment, []byte(separator))
		if !found {
			return string(shape)
		}
		shape, name = append(shape, separator...), rest
	}
}

// Glob returns a pattern that matches all keys of a row. With placeholders it matches others too; see Covers.
func Glob(prefix, separator string) string {
	pattern := strings.NewReplacer(Number, "*", ID, "*", Other, "*", Empty, "*",
		`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(prefix)
	if strings.HasSuffix(prefix, separator) {
		pattern += "*"
	}
	return pattern
}

// Covers reports whether a key has the form of a row's prefix. Other stands for any segment here.
func Covers(prefix, separator, key string) bool {
	name := []byte(key[:min(len(key), MaxName)])
	for prefix != Other {
		segment, rest, isFolder := cut(name, []byte(separator))
		label := string(appendLabel(nil, segment, []byte(separator), isFolder))
		if isFolder && strings.HasPrefix(prefix, Other+separator) {
			label = Other + separator
		}
		if prefix == label {
			return true
		}
		if !isFolder || !strings.HasPrefix(prefix, label) {
			return false
		}
		prefix, name = prefix[len(label):], rest
	}
	return true
}

// maxSeparator is the length of the longest separator in bytes.
const maxSeparator = 8

// ValidSeparator reports whether a separator is short, and cannot be confused with a part of a placeholder.
func ValidSeparator(separator string) bool {
	isReserved := func(r rune) bool { return r == '{' || r == '}' || unicode.IsLetter(r) || unicode.IsDigit(r) }
	return separator != "" && len(separator) <= maxSeparator && !strings.ContainsFunc(separator, isReserved)
}
