package pretty

import (
	"slices"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// documents draws the reply of FT.SEARCH. In RESP2 that is a flat list: the total, and then for each document its ID,
// the values that options have asked for, and perhaps its fields. with reports whether the command has an option.
func (p Printer) documents(r client.Reply, with func(option string) bool) string {
	if r.At(0).Kind != resp.Int {
		return p.results(r)
	}
	names := []string{"id"}
	for _, name := range []string{"score", "payload", "sortkey"} {
		if with("with" + name + "s") {
			names = append(names, name)
		}
	}
	stride := len(names)
	if content := r.At(1 + stride); isAggregate(content) {
		stride++
	}

	var rows []record
	for document := range slices.Chunk(r.Elems[1:], stride) {
		if len(document) != stride || document[0].Kind != resp.Bulk {
			return ""
		}
		content := slices.Concat(each(document[len(names):], recordOf)...)
		rows = append(rows, append(named(document[:len(names)], names...), content...))
	}
	return p.records(rows, field{"total", cell(r.At(0))})
}

// aggregated draws the reply of FT.AGGREGATE without a cursor.
func (p Printer) aggregated(r client.Reply) string {
	if r.At(0).Kind != resp.Int {
		return p.results(r)
	}
	return p.records(each(r.Elems[1:], recordOf), field{"total", cell(r.At(0))})
}

// results draws the RESP3 reply of FT.SEARCH or FT.AGGREGATE.
func (p Printer) results(r client.Reply) string {
	const content = "extra_attributes"
	rows := each(r.Field("results").Elems, func(result client.Reply) record {
		about := slices.DeleteFunc(recordOf(result), func(f field) bool { return f.name == content })
		return append(withoutEmpty(about), recordOf(result.Field(content))...)
	})
	summary := record{{"total", cell(r.Field("total_results"))}, {"warning", inline(r.Field("warning"))}}
	return p.records(rows, withoutEmpty(summary)...)
}
