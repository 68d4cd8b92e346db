package jsoncmd

import (
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
)

// debugMemory answers JSON.DEBUG MEMORY key [path].
func debugMemory(r *reader) error { return r.writeMeasures(jsondoc.Value.Size) }

// debugFields answers JSON.DEBUG FIELDS key [path].
func debugFields(r *reader) error {
	return r.writeMeasures(func(v jsondoc.Value) int {
		if v.Kind().IsContainer() {
			return v.Descendants()
		}
		return 1
	})
}

// debugDepth answers JSON.DEBUG DEPTH key.
func debugDepth(r *reader) error { return r.writeMeasures(jsondoc.Value.Depth) }

// writeMeasures replies with a number for each match. measure may visit every value inside the match.
func (r *reader) writeMeasures(measure func(jsondoc.Value) int) error {
	const bytesPerValue = 2 // size of an element in an array of small integers
	m, err := r.inspect(pathArg(r.ctx, 3), anyKind, func(out *resp.Writer, v jsondoc.Value) {
		if r.meter.budget.Work(v.Size() / bytesPerValue) {
			out.Int(int64(measure(v)))
		}
	})

	switch m {
	case noKey:
		r.out.Array(0)
	case noKeyLegacy:
		r.out.Int(0)
	default:
		return r.finish(m, err, jsondoc.Null)
	}
	return nil
}

// debugHelp answers JSON.DEBUG HELP.
func debugHelp(r *reader) error {
	r.ctx.Help(
		"MEMORY <key> [<path>]",
		"    Return the size of a value in bytes.",
		"FIELDS <key> [<path>]",
		"    Return how many values a value contains, at any depth.",
		"DEPTH <key>",
		"    Return how deeply a document is nested.",
	)
	return nil
}
