package ere

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxBound is the largest count in braces.
const maxBound = 255

// escapes has the escapes that stand for something other than their own character. Package regexp cannot tell the two
// ends of a word apart.
var escapes = map[byte]string{
	'd': `\d`, 'D': `\D`, 'w': `\w`, 'W': `\W`, 's': `[[:space:]]`, 'S': `[^[:space:]]`,
	'b': `\b`, 'B': `\B`, '<': `\b`, '>': `\b`,
	'a': `\a`, 'e': `\x1b`, 'f': `\f`, 'n': `\n`, 'r': `\r`, 't': `\t`,
}

var classNames = []string{
	"alnum", "alpha", "blank", "cntrl", "digit", "graph", "lower", "print", "punct", "space", "upper", "xdigit",
}

// translator writes a pattern in the syntax of package regexp.
type translator struct {
	rest   string // the unread part of the pattern
	out    []byte
	atom   int   // where the last thing that can be repeated begins in out; len(out) if there is none
	open   []int // where the unclosed groups begin in out
	groups int   // number of capturing groups so far
	err    error // the first error
}

func translate(pattern []byte, fold bool) (string, error) {
	t := translator{rest: string(pattern)}
	for t.rest != "" && t.err == nil {
		t.element()
	}
	if len(t.open) > 0 {
		t.fail(errOpenGroup)
	}
	if fold {
		return "(?si)" + string(t.out), t.err
	}
	return "(?s)" + string(t.out), t.err
}

func (t *translator) fail(err error) { t.err = cmp.Or(t.err, err) }

// next consumes one byte of the pattern, which must not be exhausted.
func (t *translator) next() (c byte) {
	c, t.rest = t.rest[0], t.rest[1:]
	return c
}

// take consumes prefix if it comes next.
func (t *translator) take(prefix string) (ok bool) {
	t.rest, ok = strings.CutPrefix(t.rest, prefix)
	return ok
}

// takeRun takes at most limit bytes that are all in set.
func (t *translator) takeRun(set string, limit int) (run string) {
	n := min(len(t.rest)-len(strings.TrimLeft(t.rest, set)), limit)
	run, t.rest = t.rest[:n], t.rest[n:]
	return run
}

func (t *translator) writeAtom(text string) {
	t.atom = len(t.out)
	t.out = append(t.out, text...)
}

// writeOperator writes something that cannot be repeated.
func (t *translator) writeOperator(text string) {
	t.out = append(t.out, text...)
	t.atom = len(t.out)
}

func literal(c byte) string { return fmt.Sprintf(`\x{%x}`, runeOf(c)) }

func (t *translator) element() {
	switch c := t.next(); c {
	case '.', '^', '$':
		t.writeAtom(string(c))
	case '|':
		t.writeOperator("|")
	case '*', '+', '?':
		t.repeat(string(c))
	case '{':
		t.repeat(t.bound())
	case '(':
		t.openGroup()
	case ')':
		t.closeGroup()
	case '[':
		t.writeAtom(t.bracket())
	case '\\':
		t.escape()
	default:
		t.writeAtom(literal(c))
	}
}

// repeat applies an operator to the last atom. Without one, it repeats the empty string.
func (t *translator) repeat(operator string) {
	if t.take("*") || t.take("+") {
		t.fail(errRepeatedTwice)
	}
	t.take("?") // whether there is a match does not depend on greed
	t.out = slices.Insert(t.out, t.atom, []byte("(?:")...)
	t.out = append(t.out, ")"+operator...)
}

// bound reads what follows an opening brace.
func (t *translator) bound() string {
	low := t.count()
	high := low
	hasComma := t.take(",")
	if hasComma {
		high = t.count()
	}
	switch {
	case t.rest == "":
		t.fail(errOpenBound)
	case !t.take("}"), low < 0 && !hasComma, high >= 0 && high < low:
		t.fail(errBound)
	case max(low, high) > maxBound:
		t.fail(errLargeBound)
	case high < 0:
		return fmt.Sprintf("{%d,}", max(low, 0))
	}
	return fmt.Sprintf("{%d,%d}", max(low, 0), high)
}

// count reads a number in a bound. It returns -1 if there is none.
func (t *translator) count() int {
	digits := t.takeRun("0123456789", math.MaxInt)
	if digits == "" {
		return -1
	}
	n, _ := strconv.Atoi(digits) // Atoi returns the largest int on overflow
	return n
}

func (t *translator) openGroup() {
	start, flags := len(t.out), ""
	if t.take("?") {
		switch {
		case t.take("i"):
			flags = "i"
		case t.take("-i"):
			flags = "-i"
		}
		if flags != "" && t.take(")") {
			t.writeOperator("(?" + flags + ")")
			return
		}
		if !t.take(":") {
			t.fail(errInvalid)
		}
	} else {
		t.groups++
	}
	t.open = append(t.open, start)
	t.writeOperator("(?" + flags + ":")
}

// closeGroup handles a ")". An unmatched one is a literal character.
func (t *translator) closeGroup() {
	last := len(t.open) - 1
	if last < 0 {
		t.writeAtom(literal(')'))
		return
	}
	t.out = append(t.out, ')')
	t.atom, t.open = t.open[last], t.open[:last]
}

// escape reads what follows a backslash.
func (t *translator) escape() {
	if t.rest == "" {
		t.fail(errBackslash)
		return
	}
	switch c := t.next(); {
	case escapes[c] != "":
		t.writeAtom(escapes[c])
	case c == 'x':
		t.writeAtom(t.hexadecimal())
	case c == 'Q':
		var quoted string
		quoted, t.rest, _ = strings.Cut(t.rest, `\E`)
		for _, c := range []byte(quoted) {
			t.writeAtom(literal(c))
		}
	case c < '0' || c > '9':
		t.writeAtom(literal(c))
	case int(c-'0') > t.groups:
		t.fail(errNoSuchGroup)
	default:
		t.fail(ErrBackReference)
	}
}

// hexadecimal reads what follows \x: up to two digits, or any number of them in braces.
func (t *translator) hexadecimal() string {
	const hexDigits, noByte = "0123456789abcdefABCDEF", `\x{fffd}`
	limit := 2
	braced := t.take("{")
	if braced {
		limit = math.MaxInt
	}
	n, err := strconv.ParseUint("0"+t.takeRun(hexDigits, limit), 16, 8)
	if braced && !t.take("}") {
		t.fail(errOpenBound)
	}
	if err != nil {
		return noByte
	}
	return literal(byte(n))
}

// bracket reads what follows an opening bracket. A backslash is an ordinary character there.
func (t *translator) bracket() string {
	class := "["
	if t.take("^") {
		class = "[^"
	}
	for first := true; t.err == nil; first = false {
		switch {
		case t.rest == "":
			t.fail(errOpenBracket)
		case !first && t.take("]"):
			return class + "]"
		case t.take("[."), t.take("[="):
			t.fail(errCollating)
		case t.take("[:"):
			class += t.namedClass()
		default:
			class += t.byteRange(first)
		}
	}
	return ""
}

func (t *translator) namedClass() string {
	name, rest, closed := strings.Cut(t.rest, ":]")
	if !closed || !slices.Contains(classNames, name) {
		t.fail(errClassName)
	}
	t.rest = rest
	return "[:" + name + ":]"
}

// byteRange reads one character or range of a bracket.
func (t *translator) byteRange(first bool) string {
	low := t.next()
	high := low
	isRange := len(t.rest) >= 2 && t.rest[0] == '-' && t.rest[1] != ']'
	if isRange {
		t.next()
		high = t.next()
	}
	strayHyphen := low == '-' && !first && !isRange && t.rest != "" && t.rest[0] != ']'
	if high < low || strayHyphen {
		t.fail(errRange)
	}
	// Split a range that crosses from ASCII into the private use area. Some runes in between fold to ASCII letters.
	if low < utf8.RuneSelf && high >= utf8.RuneSelf {
		return literal(low) + "-" + literal(utf8.RuneSelf-1) + literal(utf8.RuneSelf) + "-" + literal(high)
	}
	return literal(low) + "-" + literal(high)
}
