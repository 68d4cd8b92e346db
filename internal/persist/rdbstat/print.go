package rdbstat

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/csvtext"
)

// field is a row of the tables.
type field struct {
	name string
	text func(g *Group) string
}

func integer(get func(g *Group) int64) func(g *Group) string {
	return func(g *Group) string { return strconv.FormatInt(get(g), 10) }
}

func decimal(get func(g *Group) float32) func(g *Group) string {
	return func(g *Group) string { return strconv.FormatFloat(float64(get(g)), 'f', 2, 64) }
}

func countPercentile(p float64) func(g *Group) float32 {
	return func(g *Group) float32 { return float32(g.counts.percentile(p)) }
}

func sizePercentile(p float64) func(g *Group) float32 {
	return func(g *Group) float32 { return float32(g.sizes.percentile(p)) }
}

// mean returns sum/n as a float32, to match the precision of valkey-check-rdb.
func mean(sum, n int64) float32 {
	if n == 0 {
		return 0
	}
	return float32(sum) / float32(n)
}

var fields = [...]field{
	{"keys.total", integer(func(g *Group) int64 { return g.Keys })},
	{"expire_keys.total", integer(func(g *Group) int64 { return g.Expires })},
	{"already_expired.total", integer(func(g *Group) int64 { return g.Expired })},
	{"keys.size", integer(func(g *Group) int64 { return g.KeyBytes })},
	{"keys.value_size", integer(func(g *Group) int64 { return g.ValueBytes })},
	{"elements.total", integer(func(g *Group) int64 { return g.Elements })},
	{"elements.size", integer(func(g *Group) int64 { return g.ValueBytes })},
	{"elements.num.max", integer(func(g *Group) int64 { return g.MostElements })},
	{"elements.num.avg", decimal(func(g *Group) float32 { return mean(g.Elements, g.Keys) })},
	{"elements.num.p99", decimal(countPercentile(99))},
	{"elements.num.p90", decimal(countPercentile(90))},
	{"elements.num.p50", decimal(countPercentile(50))},
	{"elements.size.max", integer(func(g *Group) int64 { return g.LargestElement })},
	{"elements.size.avg", decimal(func(g *Group) float32 { return mean(g.ValueBytes, g.Elements) })},
	{"elements.size.p99", decimal(sizePercentile(99))},
	{"elements.size.p90", decimal(sizePercentile(90))},
	{"elements.size.p50", decimal(sizePercentile(50))},
}

// Format is an output format for the statistics.
type Format uint8

// The values of Format.
const (
	Table Format = iota // one row per statistic, one column per type
	CSV                 // like Table, but comma-separated
	Info                // one line per statistic and type
	JSON                // one document, with the result of the check too
)

// Formats maps the values of --format to the formats.
var Formats = map[string]Format{"table": Table, "csv": CSV, "info": Info, "json": JSON}

// maxEmptyDatabase limits how many empty databases get a table, because a damaged file may contain a huge database
// number.
const maxEmptyDatabase = 1024

// Print writes the statistics, then the biggest keys, in any format but JSON.
func (s *Stats) Print(to io.Writer, f Format) error {
	w := bufio.NewWriter(to)
	empty := new([len(types)]Group)
	all := shownTypes(slices.Collect(maps.Values(s.dbs))...)
	table := func(db uint64, groups *[len(types)]Group) {
		shown := shownTypes(groups)
		if f == CSV { // all its records have the same number of fields
			shown = all
		}
		printDatabase(w, f, db, groups, shown)
	}
	next := uint64(0)
	for _, db := range s.Databases() {
		for ; next < min(db, maxEmptyDatabase); next++ {
			table(next, empty)
		}
		table(db, s.dbs[db])
		next = db + 1
	}

	layout, quote := "[info] %s:db=%d,type=%s,bytes=%d,elements=%d,key=%s\n", strconv.Quote
	switch f {
	case Table:
		layout = "%-30s\t%d\t%s\t%d\t%d\t%s\n"
	case CSV:
		const values = 5
		layout, quote = "%s,%d,%s,%d,%d,%s"+strings.Repeat(",", len(all)-values)+"\n", csvtext.Quote
	}
	for i, b := range s.big {
		label := "biggest." + strconv.Itoa(i+1)
		fmt.Fprintf(w, layout, label, b.DB, b.Type, b.Bytes, b.Elements, quote(b.Key))
	}
	return w.Flush()
}

// shownTypes returns the indexes of the usual types, and of the others that have keys in one of the databases.
func shownTypes(databases ...*[len(types)]Group) (shown []int) {
	for i := range types {
		if i < usualTypes || slices.ContainsFunc(databases, func(g *[len(types)]Group) bool { return g[i].Keys > 0 }) {
			shown = append(shown, i)
		}
	}
	return shown
}

func printDatabase(w io.Writer, f Format, db uint64, groups *[len(types)]Group, shown []int) {
	if f == Info {
		for _, row := range fields {
			for _, i := range shown {
				fmt.Fprintf(w, "[info] db.%d.type.%s.%s:%s\n", db, types[i], row.name, row.text(&groups[i]))
			}
		}
		return
	}
	printRow(w, f, shown, fmt.Sprintf("db.%d.type.name", db), func(i int) string { return types[i] })
	for _, row := range fields {
		printRow(w, f, shown, fmt.Sprintf("db.%d.%s", db, row.name), func(i int) string { return row.text(&groups[i]) })
	}
}

func printRow(w io.Writer, f Format, shown []int, name string, text func(i int) string) {
	head, cell := "%-30s", "\t%-5s"
	if f == CSV {
		head, cell = "%s", ",%s"
	}
	fmt.Fprintf(w, head, name)
	for _, i := range shown {
		fmt.Fprintf(w, cell, text(i))
	}
	fmt.Fprintln(w)
}
