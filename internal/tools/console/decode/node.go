package decode

import (
	"fmt"
	"strconv"
	"strings"

	"sigrun/internal/tools/shared/pretty"
)

// node describes a value.
type node struct {
	text     string // all of a scalar, or what stands before the brackets
	brackets string // "[]" or "{}"; "" for a scalar
	items    []item
}

type item struct {
	key   *node // nil in a list
	value *node
}

func scalar(v any) *node { return &node{text: fmt.Sprint(v)} }

func quoted(b []byte) *node { return &node{text: strconv.Quote(string(b))} }

// maxName is the length in bytes at which a name is cut. A name may be used many times.
const maxName = 200

// name returns the name of a class or a field in a form that is safe to show.
func name(b []byte) string { return pretty.Escape(string(b[:min(len(b), maxName)]), "") }

func list(title string) *node { return &node{text: title, brackets: "[]"} }

func object(title string) *node { return &node{text: title, brackets: "{}"} }

// reference stands for a value that has come before.
func reference(id any) *node { return &node{text: fmt.Sprintf("(the same as value %v)", id)} }

func (n *node) add(value *node) *node { return n.set(nil, value) }

func (n *node) set(key, value *node) *node {
	n.items = append(n.items, item{key, value})
	return n
}

// appendTo stops soon after MaxOutput bytes.
func (n *node) appendTo(text []byte, depth int) []byte {
	if len(text) > MaxOutput || depth > maxDepth {
		return append(text, "…"...)
	}
	text = append(text, n.text...)
	if n.brackets == "" {
		return text
	}
	if n.text != "" {
		text = append(text, ' ')
	}
	text = append(text, n.brackets[0])
	indent := "\n" + strings.Repeat("  ", depth)
	for _, item := range n.items {
		if len(text) > MaxOutput {
			return text
		}
		text = append(text, indent+"  "...)
		if item.key != nil {
			text = append(item.key.appendTo(text, depth+1), ": "...)
		}
		text = item.value.appendTo(text, depth+1)
	}
	if len(n.items) > 0 {
		text = append(text, indent...)
	}
	return append(text, n.brackets[1])
}

// unquoted returns the name that a string holds.
func (n *node) unquoted() string {
	text := n.text[:min(len(n.text), maxName)]
	return strings.ReplaceAll(strings.Trim(text, `"`), `\\`, `\`)
}
