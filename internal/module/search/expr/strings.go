package expr

import (
	"math"
	"strings"
	"unicode/utf8"

	"sigrun/internal/command"
)

// These are the bodies of the string functions. function.call has already checked the number of arguments, and the
// kinds that the table in functions.go demands.
//
// Memory is counted by Size, which sees only the length of a string. A short piece of a long string would keep all of
// that alive, so substr and split copy their results.

// recase makes upper() and lower(). They return a string that is not valid UTF-8 unchanged.
func recase(convert func(string) string) body {
	return func(_ *frame, a []Value) Value {
		switch {
		case a[0].Kind() != KindString:
			return Null()
		case !utf8.ValidString(a[0].text):
			return a[0]
		}
		return String(convert(a[0].text))
	}
}

func startsWith(_ *frame, a []Value) Value { return boolean(strings.HasPrefix(a[0].text, a[1].text)) }

// contains counts occurrences, overlapping ones too.
func contains(f *frame, a []Value) Value {
	text, part := a[0].text, a[1].text
	if part == "" {
		return Number(float64(len(text) + 1))
	}
	n := 0
	for i := strings.Index(text, part); i >= 0; i = strings.Index(text, part) {
		n++
		text = text[i+1:]
		if n*len(part) > maxComparisons {
			return f.fail(errTooLarge)
		}
	}
	return Number(float64(n))
}

// offset turns x into an offset from 0 to n. A negative x counts from n.
func offset(x float64, n int) int {
	x = math.Trunc(x)
	if x < 0 {
		x += float64(n)
	}
	if x > 0 {
		return int(min(x, float64(n)))
	}
	return 0
}

// substr takes a text, an offset and a length, in bytes. A negative offset counts from the end, and a negative length
// leaves out so many bytes at the end.
func substr(f *frame, a []Value) Value {
	if a[0].Kind() != KindString {
		return f.fail(command.Errorf("Invalid type for substr. Expected string"))
	}
	rest := a[0].text[offset(a[1].number, len(a[0].text)):]
	return String(strings.Clone(rest[:offset(a[2].number, len(rest))]))
}

// split takes a text, the separators (a comma by default), and the characters to trim (a space). It drops empty parts.
func split(f *frame, a []Value) Value {
	sets := [...]string{",", " "}
	for i, set := range a[1:] {
		sets[i] = set.text
	}
	if len(a[0].text)*(len(sets[0])+len(sets[1])) > maxComparisons {
		return f.fail(errTooLarge)
	}
	var items []Value
	separators, trimmed := sets[0], sets[1]
	isSeparator := func(r rune) bool { return strings.ContainsRune(separators, r) }
	for part := range strings.FieldsFuncSeq(a[0].text, isSeparator) {
		part = strings.Trim(part, trimmed)
		if part != "" {
			if !f.produce(Size(String(part))) {
				return Value{}
			}
			items = append(items, String(strings.Clone(part)))
		}
	}
	return List(items)
}

// format takes a layout and its values. The only verbs are %s and %%.
func format(f *frame, a []Value) Value {
	size := Size(a...) // an upper bound on the result's size
	if !f.produce(size) {
		return Value{}
	}
	var out strings.Builder
	out.Grow(size) // growing step by step would leave several times as much garbage
	for layout, args := a[0].text, a[1:]; ; {
		plain, verb, found := strings.Cut(layout, "%")
		out.WriteString(plain)
		switch {
		case !found:
			return String(compact(out.String(), size))
		case verb == "":
			return f.fail(command.Errorf("Bad format string!"))
		case verb[0] == '%':
			out.WriteByte('%')
		case len(args) == 0:
			return f.fail(command.Errorf("Not enough arguments for format"))
		case verb[0] != 's':
			return f.fail(command.Errorf("Unknown format specifier passed"))
		default:
			out.WriteString(args[0].Text())
			if args[0].Kind() == KindNull {
				out.WriteString("(null)")
			}
			args = args[1:]
		}
		layout = verb[1:]
	}
}

// compact copies text if it fills less than half of a buffer of that size, so that Size does not underestimate its
// memory.
func compact(text string, size int) string {
	if len(text) < size/2 {
		return strings.Clone(text)
	}
	return text
}

func concat(f *frame, a []Value) Value {
	size := Size(a...)
	if !f.produce(size) {
		return Value{}
	}
	var out strings.Builder
	out.Grow(size)
	for _, v := range a {
		out.WriteString(v.Text())
	}
	return String(compact(out.String(), size))
}
