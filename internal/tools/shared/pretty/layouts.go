package pretty

import (
	"cmp"
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// layouts are for the commands whose options do not matter. Each function takes the reply in RESP2 and in RESP3, and
// returns "" if it cannot draw it.
var layouts = []struct {
	commands []string
	draw     func(Printer, client.Reply) string
}{
	{[]string{"xinfo groups", "xinfo consumers", "bigkeys", "history commands", "history events"}, Printer.maps},
	{[]string{"xinfo stream", "ts.info"}, Printer.properties},
	{[]string{"xpending"}, Printer.pending},
	{[]string{"client list"}, Printer.clients},
	{[]string{"prefixes", "trace read"}, Printer.summarised},
	{[]string{"history metrics"}, Printer.columns},
	{[]string{"ts.range", "ts.revrange", "ts.nrange", "ts.nrevrange", "ts.read"}, Printer.samples},
	{[]string{"ts.mrange", "ts.mrevrange"}, Printer.ranges},
	{[]string{"ts.mget"}, Printer.latest},
	{[]string{"ft.aggregate"}, Printer.aggregated},
}

// maps draws a list of maps.
func (p Printer) maps(r client.Reply) string { return p.records(each(r.Elems, recordOf)) }

// properties draws one map. It leaves XINFO STREAM FULL and TS.INFO DEBUG to the tree, because they nest deeply.
func (p Printer) properties(r client.Reply) string {
	if !r.Field("entries").Nil || !r.Field("Chunks").Nil {
		return ""
	}
	return p.tuples(pairs(r), []string{"field", "value"})
}

// tuples draws rows whose values have fixed positions.
func (p Printer) tuples(rows [][]client.Reply, heading []string, summary ...field) string {
	var all []record
	for _, row := range rows {
		all = append(all, named(row, heading...))
	}
	return p.records(all, summary...)
}

// pending draws both forms of XPENDING.
func (p Printer) pending(r client.Reply) string {
	if r.At(0).Kind == resp.Int && len(r.Elems) == 4 {
		summary := named(r.Elems[:3], "pending", "first", "last")
		return p.tuples(pairs(r.At(3)), []string{"consumer", "pending"}, summary...)
	}
	return p.records(each(r.Elems, func(entry client.Reply) record {
		return named(entry.Elems, "id", "consumer", "idle-ms", "deliveries")
	}))
}

// clients draws lines of name=value, with the fields first that people usually look for.
func (p Printer) clients(r client.Reply) string {
	var all []record
	for line := range strings.Lines(r.Text) {
		var fields record
		for word := range strings.FieldsSeq(line) {
			name, value, ok := strings.Cut(Escape(word, ""), "=")
			if !ok {
				return ""
			}
			fields = append(fields, field{name, value})
		}
		all = append(all, fields.leading("id", "addr", "name", "user", "db", "age", "idle", "cmd", "tot-mem", "flags"))
	}
	return p.records(all)
}

// summarised draws a map whose last value is a list of maps. Its other values are the summary.
func (p Printer) summarised(r client.Reply) string {
	summary := recordOf(r)
	if summary == nil {
		return ""
	}
	rows := each(r.At(len(r.Elems)-1).Elems, func(row client.Reply) record {
		return recordOf(row).leading("time-usec", "usec", "command") // fields of TRACE READ
	})
	return p.records(rows, summary[:len(summary)-1]...)
}

// columns draws a map from the name of each column to its values.
func (p Printer) columns(r client.Reply) string {
	rows := make([]record, len(r.At(1).Elems))
	for _, column := range pairs(r) {
		name, values := cell(column[0]), column[1].Elems
		if len(values) != len(rows) {
			return ""
		}
		for i, value := range values {
			rows[i] = append(rows[i], field{name, cell(value)})
		}
	}
	return p.records(rows)
}

func (p Printer) samples(r client.Reply) string { return p.records(each(r.Elems, sample)) }

// sample reads a time and its values. These follow it, or are in an array of their own.
func sample(r client.Reply) record {
	if r.At(0).Kind != resp.Int {
		return nil
	}
	values := r.Elems[1:]
	if len(values) == 1 && isAggregate(values[0]) {
		values = values[0].Elems
	}
	fields := record{{"time", cell(r.At(0))}}
	for _, value := range values {
		fields = append(fields, field{"value", cell(value)})
	}
	return fields
}

// series is a part of a reply about several time series.
type series struct {
	key    field
	labels record // in RESP3 also how the samples were aggregated
	data   client.Reply
}

// splitSeries reads rows of key, labels and data. In RESP3, a map leads from each key to the rest of its row.
func splitSeries(r client.Reply) (all []series) {
	rows := r.Elems
	if r.Kind == resp.Map {
		rows = nil
		for _, pair := range pairs(r) {
			rows = append(rows, client.Reply{Elems: slices.Concat(pair[:1], pair[1].Elems)})
		}
	}
	for _, row := range rows {
		last := len(row.Elems) - 1
		if last < 2 {
			return nil
		}
		labels := slices.Concat(each(row.Elems[1:last], recordOf)...)
		all = append(all, series{field{"key", cell(row.At(0))}, withoutEmpty(labels), row.At(last)})
	}
	return all
}

// withoutEmpty drops the fields that held an empty aggregate.
func withoutEmpty(r record) record {
	return slices.DeleteFunc(r, func(f field) bool { return f.value == "" })
}

// ranges draws a table for each series.
func (p Printer) ranges(r client.Reply) string {
	var tables []string
	for _, s := range splitSeries(r) {
		samples := p.samples(s.data)
		if samples == "" && len(s.data.Elems) > 0 {
			return ""
		}
		tables = append(tables, p.caption(append(record{s.key}, s.labels...))+cmp.Or(samples, "(no samples)\n"))
	}
	return strings.Join(tables, "\n")
}

// latest draws a row for each series.
func (p Printer) latest(r client.Reply) string {
	var rows []record
	for _, s := range splitSeries(r) {
		newest := sample(s.data)
		if newest == nil {
			newest = record{{name: "time"}, {name: "value"}}
		}
		rows = append(rows, slices.Concat(record{s.key}, newest, s.labels))
	}
	return p.records(rows)
}
