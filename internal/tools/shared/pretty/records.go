package pretty

import (
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// record is a row whose cells bring the names of their columns. It is nil if a reply has the wrong shape.
type record []field

// field holds texts that are ready to be printed.
type field struct{ name, value string }

// maxColumns bounds the empty cells that records with different fields can cause.
const maxColumns = 100

// recordOf reads a map, or names and values in turn.
func recordOf(r client.Reply) (fields record) {
	for _, pair := range pairs(r) {
		fields = append(fields, field{cell(pair[0]), cell(pair[1])})
	}
	return fields
}

// named makes a record of values that have fixed positions.
func named(values []client.Reply, names ...string) (fields record) {
	if len(values) != len(names) {
		return nil
	}
	for i, name := range names {
		fields = append(fields, field{name, cell(values[i])})
	}
	return fields
}

// each makes a record of each reply.
func each(replies []client.Reply, read func(client.Reply) record) (all []record) {
	for _, r := range replies {
		all = append(all, read(r))
	}
	return all
}

// leading moves the fields with these names to the front.
func (r record) leading(names ...string) record {
	for _, name := range slices.Backward(names) {
		if i := slices.IndexFunc(r, func(f field) bool { return f.name == name }); i >= 0 {
			r = slices.Concat(r[i:i+1], r[:i], r[i+1:])
		}
	}
	return r
}

// caption formats a record as one line that goes with a table.
func (p Printer) caption(r record) string {
	var parts []string
	for _, f := range r {
		parts = append(parts, f.name+": "+f.value)
	}
	return p.Paint(Grey, strings.Join(parts, ", ")) + "\n"
}

// records draws a column for each name, and the summary below. A name that occurs twice in a record gets two columns.
func (p Printer) records(all []record, summary ...field) string {
	type column struct {
		name       string
		occurrence int
	}
	var columns []column
	g := grid{nil}
	for _, fields := range all {
		if len(fields) == 0 || max(len(fields), len(columns)) > maxColumns {
			return ""
		}
		row := make([]string, len(columns))
		seen := map[string]int{}
		for _, f := range fields {
			c := column{f.name, seen[f.name]}
			seen[f.name]++
			if !slices.Contains(columns, c) {
				columns = append(columns, c)
				g[0] = append(g[0], f.name)
				row = append(row, "")
			}
			row[slices.Index(columns, c)] = f.value
		}
		g = append(g, row)
	}
	for i, row := range g {
		g[i] = append(row, make([]string, len(columns)-len(row))...)
	}

	text := p.drawWrapped(g)
	if text == "" || len(summary) == 0 {
		return text
	}
	return text + p.caption(summary)
}

// drawWrapped formats a table with any number of columns. Columns that do not fit go into further tables below, each of
// which repeats the first column.
func (p Printer) drawWrapped(g grid) string {
	count := len(g[0])
	if count <= 2 {
		return p.draw(g)
	}
	var tables []string
	for from := 1; from < count; {
		width := g.width(0) + gap + g.width(from)
		to := from + 1
		for ; to < count && width+gap+g.width(to) <= p.Width; to++ {
			width += gap + g.width(to)
		}
		var part grid
		for _, row := range g {
			part = append(part, slices.Concat(row[:1], row[from:to]))
		}
		tables = append(tables, p.draw(part))
		from = to
	}
	if slices.Contains(tables, "") {
		return ""
	}
	return strings.Join(tables, "\n")
}

func isAggregate(r client.Reply) bool {
	return r.Kind == resp.Array || r.Kind == resp.Map || r.Kind == resp.Set
}

// inline formats the elements of an aggregate as words.
func inline(r client.Reply) string {
	var words []string
	for _, e := range r.Elems {
		switch {
		case isAggregate(e):
			words = append(words, "["+inline(e)+"]")
		case strings.ContainsAny(e.Text, " []"):
			words = append(words, quote(e.Text))
		default:
			words = append(words, cell(e))
		}
	}
	return strings.Join(words, " ")
}
