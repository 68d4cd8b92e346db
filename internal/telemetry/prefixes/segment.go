package prefixes

import (
	"bytes"
	"cmp"
	"strings"
	"unicode"
)

// The placeholders that stand in a prefix for many segments.
const (
	Number = "{n}"     // a number, a date or an IPv4 address
	ID     = "{id}"    // a UUID, a digest, a token or a mail address
	Other  = "{other}" // any segment for which the tree had no room
	Empty  = "{empty}" // nothing at the end of a name, which would otherwise have the prefix of its folder
)

const (
	maxSegment   = 64 // bytes; a longer segment is an ID
	minHexID     = 8  // bytes of an ID that has only hexadecimal digits and punctuation
	minToken     = 16 // bytes of an ID that has other letters too
	minTokenRuns = 3  // its separate runs of digits
	minSuffix    = 3  // digits at the end of a word that are a number; "v2" and "i18" are names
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

// appendShape appends a segment to dst, with a placeholder for what looks like an identifier.
func appendShape(dst, segment []byte) []byte {
	if len(segment) > maxSegment {
		return append(dst, ID...)
	}
	classes, runs, suffix := 0, 0, 0
	for _, b := range segment {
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
	isHex := classes&^punctuation == digit|hexLetter && len(segment) >= minHexID
	isToken := len(segment) >= minToken && runs >= minTokenRuns
	isMail := classes&atSign != 0 && classes&punctuation != 0
	switch {
	case classes&^punctuation == digit:
		return append(dst, Number...)
	case isHex, isToken, isMail:
		return append(dst, ID...)
	case suffix >= minSuffix:
		return append(append(dst, segment[:len(segment)-suffix]...), Number...)
	}
	return append(dst, segment...)
}

// Shape returns a key with placeholders for its identifiers, such as user:{n}:cart. separator must not be empty.
func Shape(key, separator string) string {
	segments := bytes.Split([]byte(key), []byte(separator))
	for i, segment := range segments {
		segments[i] = appendShape(nil, segment)
	}
	return string(bytes.Join(segments, []byte(separator)))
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
	wanted := strings.Split(prefix, separator)
	shapes := strings.Split(Shape(key, separator), separator)
	if len(shapes) < len(wanted) {
		return false
	}
	last := len(wanted) - 1
	for i, segment := range wanted[:last] {
		if segment != Other && segment != shapes[i] {
			return false
		}
	}
	isFolder := last > 0 && wanted[last] == ""
	isSameLeaf := len(shapes) == len(wanted) && cmp.Or(shapes[last], Empty) == wanted[last]
	return isFolder || isSameLeaf || wanted[last] == Other
}

// maxSeparator is the length of the longest separator in bytes.
const maxSeparator = 8

// ValidSeparator reports whether a separator is short, and cannot be confused with a part of a placeholder.
func ValidSeparator(separator string) bool {
	isReserved := func(r rune) bool { return r == '{' || r == '}' || unicode.IsLetter(r) || unicode.IsDigit(r) }
	return separator != "" && len(separator) <= maxSeparator && !strings.ContainsFunc(separator, isReserved)
}
