package pretty

import (
	"slices"
	"strings"

	"github.com/rivo/uniseg"
	"github.com/rodaine/table"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/tools/shared/format"
	"sigrun/internal/tools/shared/syntax"
)

// A reply becomes a table in two steps: its layout turns it into a grid of texts, and draw aligns that. Either
// step may give up, for a reply of an unexpected shape or a terminal that is too narrow. table then reports false.

// grid is a table whose first row is its heading. It is nil if a reply has the wrong shape.
type grid [][]string

// table draws the reply as a table if it suits one. It goes by the command, because in RESP2 a hash looks like
// any list.
func (p Printer) table(command []string, r client.Reply) (text string, ok bool) {
	with := func(option string) bool {
		options := command[min(3, len(command)):] // earlier words are keys and numbers
		return slices.ContainsFunc(options, func(word string) bool { return strings.EqualFold(word, option) })
	}
	for _, layout := range layouts {
		if syntax.Is(command, layout.commands...) {
			text = layout.draw(p, r)
			return text, text != ""
		}
	}
	switch {
	case len(r.Elems) == 0: // nothing to draw
	case syntax.Is(command, "ft.search"):
		text = p.documents(r, with)
	case syntax.Is(command, "hgetall"), syntax.Is(command, "hrandfield") && with("withvalues"):
		text = p.draw(pairGrid(r, "field", "value"))
	case syntax.Is(command, "config get"):
		text = p.draw(pairGrid(r, "parameter", "value"))
	case syntax.Is(command, "zpopmin", "zpopmax"), with("withscores") && strings.IndexAny(command[0], "zZ") == 0:
		text = p.draw(pairGrid(r, "member", "score"))
	case syntax.Is(command, "xrange", "xrevrange", "xclaim"):
		text = p.entries(r)
	case syntax.Is(command, "xread", "xreadgroup"):
		for _, stream := range pairs(r) {
			entries := p.entries(stream[1])
			if entries == "" {
				return "", false
			}
			text += p.leaf(stream[0]) + "\n" + entries
		}
	}
	return text, text != ""
}

// pairs splits a map, a flat list of pairs, or a nested one. It returns nil for other shapes.
func pairs(r client.Reply) (all [][]client.Reply) {
	if len(r.At(0).Elems) == 0 {
		all = slices.Collect(slices.Chunk(r.Elems, 2))
	} else {
		for _, e := range r.Elems {
			all = append(all, e.Elems)
		}
	}
	if slices.ContainsFunc(all, func(pair []client.Reply) bool { return len(pair) != 2 }) {
		return nil
	}
	return all
}

// pairGrid makes a row of each pair. It returns nil if a pair holds a list or a map.
func pairGrid(r client.Reply, heading ...string) grid {
	g := grid{heading}
	for _, pair := range pairs(r) {
		if len(pair[0].Elems)+len(pair[1].Elems) > 0 {
			return nil
		}
		g = append(g, []string{cell(pair[0]), cell(pair[1])})
	}
	return g
}

// cell formats a value for a table. It leaves out the quotes where the text is clear without them.
func cell(r client.Reply) string {
	switch text := r.Text; {
	case isAggregate(r):
		return inline(r)
	case r.Kind != resp.Bulk && r.Kind != resp.Double && r.Kind != resp.Int:
		return Escape(format.Leaf(r), "")
	case text == "", text[0] == '"', text != strings.TrimSpace(text), text != Escape(text, ""):
		return quote(text)
	}
	return r.Text
}

// entries draws a stream with a column for each field if all entries have the same fields and
// they fit the terminal, or else with a row for each field.
func (p Printer) entries(r client.Reply) string {
	var wide grid
	long := grid{{"id", "field", "value"}}
	uniform := true
	for _, entry := range r.Elems {
		fields := pairGrid(entry.At(1))
		if len(entry.Elems) != 2 || len(fields) < 2 {
			return ""
		}

		id := cell(entry.At(0))
		names, values := []string{"id"}, []string{id}
		for _, field := range fields[1:] {
			names = append(names, field[0])
			values = append(values, field[1])
			long = append(long, []string{id, field[0], field[1]})
			id = "" // only an entry's first row shows it
		}
		if wide == nil {
			wide = grid{names}
		}
		wide = append(wide, values)
		uniform = uniform && slices.Equal(names, wide[0])
	}

	if uniform && wide.indent() < p.Width*3/4 {
		return p.draw(wide)
	}
	return p.draw(long)
}

const gap = 2 // between columns

// indent returns where the last column starts. Only that one may run over the edge.
func (g grid) indent() (total int) {
	for column := 0; len(g) > 0 && column < len(g[0])-1; column++ {
		total += g.width(column) + gap
	}
	return total
}

func (g grid) width(column int) (widest int) {
	for _, row := range g {
		widest = max(widest, uniseg.StringWidth(row[column]))
	}
	return widest
}

// draw formats a table. It returns "" if there are no rows, or if the table would be unreadable.
func (p Printer) draw(g grid) string {
	if len(g) < 2 || g.indent() >= p.Width {
		return ""
	}
	// The last column is added by hand, or one long value would pad all others to its length.
	last := len(g[0]) - 1
	heading := make([]any, last)
	for i := range heading {
		heading[i] = g[0][i]
	}

	rows := make([][]string, len(g))
	for i, row := range g {
		rows[i] = row[:last]
	}
	var aligned, out strings.Builder
	layout := table.New(heading...).WithWriter(&aligned).WithPadding(gap).WithWidthFunc(uniseg.StringWidth)
	layout.SetRows(rows[1:]).Print()
	lines := strings.Split(aligned.String(), "\n")
	out.WriteString(p.Paint(Bold, lines[0]+g[0][last]) + "\n")
	for i, row := range g[1:] {
		out.WriteString(p.Paint(Blue, row[0]) + strings.TrimPrefix(lines[i+1]+row[last], row[0]) + "\n")
	}
	return out.String()
}
