// Package pretty formats replies for people: colours for types, tables for whatever has rows,
// and indented JSON. Whatever the server sends, no control character reaches the terminal.
package pretty

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/tools/shared/format"
	"sigrun/internal/tools/shared/syntax"
)

// Colour is the parameter of an SGR escape sequence. The empty one changes nothing.
type Colour string

// The colours come from the basic palette, so that they follow the terminal's theme.
const (
	Bold    Colour = "1"
	Grey    Colour = "90"
	Red     Colour = "31"
	Green   Colour = "32"
	Yellow  Colour = "33"
	Blue    Colour = "34"
	Magenta Colour = "35"
	Cyan    Colour = "36"
)

// Printer describes a terminal.
type Printer struct {
	Colour bool
	Width  int // in columns
}

// Paint returns text in a colour, if the terminal has colours.
func (p Printer) Paint(c Colour, text string) string {
	if !p.Colour || c == "" || text == "" {
		return text
	}
	return "\x1b[" + string(c) + "m" + text + "\x1b[0m"
}

// Reply formats the reply to a command, which may be nil. The text ends with a newline.
func (p Printer) Reply(command []string, r client.Reply) string {
	if text, ok := p.table(command, r); ok {
		return text
	}
	if syntax.IsReport(command) && r.Text != "" {
		return p.Report(r.Text)
	}
	if text, ok := p.json(r); ok {
		return text + "\n"
	}
	return string(format.AppendTree(nil, r, p.leaf)) + "\n"
}

// Report formats text such as that of INFO.
func (p Printer) Report(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		line = Escape(strings.TrimRight(line, "\r\n"), "")
		if strings.HasPrefix(line, "# ") {
			line = p.Paint(Bold, line)
		}
		b.WriteString(line + "\n")
	}
	return b.String()
}

// leaf formats a reply without elements in the colour of its type.
func (p Printer) leaf(r client.Reply) string {
	colour := Grey
	switch r.Kind {
	case resp.Bulk:
		return p.Paint(Yellow, quote(r.Text))
	case resp.Verbatim:
		return strings.TrimSuffix(p.Report(r.Text), "\n")
	case resp.Error:
		colour = Red
	case resp.SimpleString:
		colour = Green
	case resp.Int, resp.Double, resp.BigNumber:
		colour = Cyan
	case resp.Bool:
		colour = Magenta
	}
	return p.Paint(colour, Escape(format.Leaf(r), ""))
}

// quote is format.Quote, except that text in any language stays readable.
func quote(text string) string {
	if !utf8.ValidString(text) {
		return format.Quote(text)
	}
	return `"` + Escape(text, `"\`) + `"`
}

// Escape replaces the characters that cannot be printed, and those in also, by escapes that the
// cli reads back.
func Escape(text, also string) string {
	var b strings.Builder
	for text != "" {
		c, size := utf8.DecodeRuneInString(text)
		if c != utf8.RuneError && unicode.IsPrint(c) && !strings.ContainsRune(also, c) {
			b.WriteRune(c)
		} else {
			quoted := format.Quote(text[:size])
			b.WriteString(quoted[1 : len(quoted)-1])
		}
		text = text[size:]
	}
	return b.String()
}

// json indents a string that holds a JSON object or array, and colours its names.
func (p Printer) json(r client.Reply) (string, bool) {
	indented, ok := IndentJSON(r.Text)
	if r.Kind != resp.Bulk || !ok {
		return "", false
	}
	lines := strings.Split(indented, "\n")
	for i, line := range lines {
		lines[i] = Escape(line, "")
		if name, err := strconv.QuotedPrefix(strings.TrimLeft(lines[i], " ")); err == nil {
			lines[i] = strings.Replace(lines[i], name+":", p.Paint(Blue, name)+":", 1)
		}
	}
	return strings.Join(lines, "\n"), true
}

// maxJSONDepth bounds how much longer indenting makes a text.
const maxJSONDepth = 24

// IndentJSON indents a JSON object or array, and keeps its numbers and escapes as they are. ok is false for any other
// text, and for one that is nested very deeply.
func IndentJSON(text string) (indented string, ok bool) {
	var b bytes.Buffer
	mayBeJSON := strings.IndexAny(text, "{[") == 0 && jsonDepth(text) <= maxJSONDepth
	if !mayBeJSON || json.Indent(&b, []byte(text), "", "  ") != nil {
		return "", false
	}
	return strings.TrimSpace(b.String()), true
}

func jsonDepth(text string) (deepest int) {
	depth, inString := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '[' || c == '{':
			depth++
			deepest = max(deepest, depth)
		case c == ']' || c == '}':
			depth--
		}
	}
	return deepest
}
