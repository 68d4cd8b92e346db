// Package format prints replies byte for byte as valkey-cli does, unless that would garble text in CSV or JSON.
package format

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/csvtext"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// Style is one of the output formats.
type Style uint8

// The values of Style.
const (
	Standard   Style = iota // typed and numbered; the default on a terminal
	Raw                     // only the values; the default elsewhere
	CSV                     // one record for each reply
	JSON                    // bytes above 127 pass unchanged
	QuotedJSON              // bytes above 127 are escaped
	Commands                // like CSV, but with escapes, so that each command of a primary is one line
)

// Format is a style and its delimiters.
type Format struct {
	Style          Style
	Between, After string // in the Raw style: between elements, and after a reply
}

// Append appends r and what ends it.
func (f Format) Append(dst []byte, r client.Reply) []byte {
	switch f.Style {
	case Raw:
		return append(f.AppendRaw(dst, r), f.After...)
	case Standard:
		dst = AppendTree(dst, r, Leaf)
	case CSV:
		dst = appendFields(dst, r, csvtext.Quote)
	case Commands:
		dst = appendFields(dst, r, Quote)
	default:
		dst = f.appendJSON(dst, r)
	}
	return append(dst, '\n')
}

// AppendPush appends a push message. The Standard style has a special form for key invalidations.
func (f Format) AppendPush(dst []byte, r client.Reply) []byte {
	invalidatesKeys := len(r.Elems) == 2 && r.At(0).Text == "invalidate" && len(r.At(1).Elems) > 0
	if f.Style == Standard && invalidatesKeys {
		return fmt.Appendf(dst, "-> invalidate: '%s'\n", strings.Join(r.At(1).Texts(), "', '"))
	}
	return f.Append(dst, r)
}

// AppendRaw appends the values in r, whatever the style, and nothing after them.
func (f Format) AppendRaw(dst []byte, r client.Reply) []byte {
	switch r.Kind {
	case resp.Error:
		return fmt.Appendln(dst, r.Err)
	case resp.Bool:
		return append(dst, Leaf(r)...)
	}
	for i, e := range r.Elems {
		dst = append(dst, separator(r, i, f.Between, " ")...)
		dst = f.AppendRaw(dst, e)
	}
	return append(dst, r.Text...)
}

// separator returns what stands before element i of r.
func separator(r client.Reply, i int, betweenElements, afterKey string) string {
	switch {
	case i == 0:
		return ""
	case r.Kind == resp.Map && i%2 == 1:
		return afterKey
	}
	return betweenElements
}

// Quote returns text in double quotes, with all but printable ASCII escaped.
func Quote(text string) string { return string(resp.AppendQuoted(nil, []byte(text))) }

// labels has what the Standard style prints before a number, and for a null or an empty aggregate.
var labels = [128]string{
	resp.Int:       "(integer) ",
	resp.Double:    "(double) ",
	resp.BigNumber: "(big number) ",
	resp.Null:      "(nil)",
	resp.Array:     "(empty array)",
	resp.Map:       "(empty hash)",
	resp.Set:       "(empty set)",
	resp.Push:      "(empty push)",
}

// Leaf returns a reply without elements in the Standard style.
func Leaf(r client.Reply) string {
	switch r.Kind {
	case resp.Error:
		return "(error) " + r.Err.Error()
	case resp.Bulk:
		return Quote(r.Text)
	case resp.Bool:
		return "(" + boolText(r) + ")"
	}
	return labels[r.Kind] + r.Text
}

func boolText(r client.Reply) string { return strconv.FormatBool(r.Text == "t") }

// AppendTree appends r as nested, numbered lists, without a final newline. leaf formats the
// replies that have no elements.
func AppendTree(dst []byte, r client.Reply, leaf func(client.Reply) string) []byte {
	return appendTree(dst, r, leaf, 0)
}

// appendTree indents all lines but the first, which continues the parent's line.
func appendTree(dst []byte, r client.Reply, leaf func(client.Reply) string, indent int) []byte {
	if len(r.Elems) == 0 {
		return append(dst, leaf(r)...)
	}
	size, bullet := entries(r)
	digits := len(strconv.Itoa(len(r.Elems) / size))
	inner := indent + digits + len(") ")
	number := 0
	for entry := range slices.Chunk(r.Elems, size) {
		number++
		if number > 1 {
			dst = newLine(dst, indent)
		}
		dst = fmt.Appendf(dst, "%*d%c ", digits, number, bullet)
		dst = appendTree(dst, entry[0], leaf, inner)
		for _, value := range entry[1:] { // only map entries have a value
			dst = append(dst, " => "...)
			if isMultiline(value) {
				dst = newLine(dst, inner)
			}
			dst = appendTree(dst, value, leaf, inner)
		}
	}
	return dst
}

func newLine(dst []byte, indent int) []byte {
	return append(append(dst, '\n'), strings.Repeat(" ", indent)...)
}

// entries returns how many elements of r share a number, and the sign after that number.
func entries(r client.Reply) (size int, bullet rune) {
	switch r.Kind {
	case resp.Map:
		return 2, '#'
	case resp.Set:
		return 1, '~'
	}
	return 1, ')'
}

// isMultiline reports whether r takes several lines.
func isMultiline(r client.Reply) bool {
	size, _ := entries(r)
	if len(r.Elems) == size {
		return isMultiline(r.Elems[size-1])
	}
	return len(r.Elems) > size
}

// appendFields flattens r into one record.
func appendFields(dst []byte, r client.Reply, quote func(string) string) []byte {
	switch r.Kind {
	case resp.Error:
		return append(dst, "ERROR,"+quote(r.Err.Error())...)
	case resp.SimpleString, resp.Bulk, resp.Verbatim:
		return append(dst, quote(r.Text)...)
	case resp.Null:
		return append(dst, "NULL"...)
	case resp.Bool:
		return append(dst, boolText(r)...)
	}
	for i, e := range r.Elems {
		dst = append(dst, separator(r, i, ",", ",")...)
		dst = appendFields(dst, e, quote)
	}
	return append(dst, r.Text...)
}
