package aggregatecmd

import (
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/net/resp"
)

// rowFormat is what a reply says about each row, besides its fields or instead of them.
type rowFormat struct {
	scores, explanations, payloads, sortKeys, noContent bool

	expand     bool // FORMAT EXPAND
	countsRows bool // the total is the number of rows in the reply, as in valkey-search
}

// follow copies the format options from r.
func (f *rowFormat) follow(r *search.Request) {
	f.expand = r.Expand
	f.countsRows = r.Valkey
}

// The properties that a rowFormat shows.
const (
	shownScore       = expr.Internal + "score"
	shownExplanation = expr.Internal + "explanation"
	shownPayload     = expr.Internal + "payload"
)

// parseOption takes the next option if it is about the format.
func (f *rowFormat) parseOption(a *command.Args) bool {
	switch {
	case a.Flag("withscores"):
		f.scores = true
	case a.Flag("explainscore"):
		f.explanations = true
	case a.Flag("withpayloads"):
		f.payloads = true
	case a.Flag("withsortkeys"):
		f.sortKeys = true
	case a.Flag("nocontent"):
		f.noContent = true
	default:
		return false
	}
	return true
}

// parts returns how many elements (score, payload, sort key, fields) an FT.AGGREGATE reply has per row.
func (f rowFormat) parts() (n int) {
	for _, sent := range [...]bool{f.scores, f.payloads, f.sortKeys, !f.noContent} {
		if sent {
			n++
		}
	}
	return n
}

// rowWriter writes the results of a pipeline.
type rowWriter struct {
	w    *resp.Writer
	view *search.View
	rowFormat
}

// chunk writes a reply of FT.AGGREGATE with up to count rows, and reports whether the pipeline has ended. As in Redis
// 8, the reported total is read after the first row in RESP2, and after the last row in RESP3.
func (r rowWriter) chunk(p *aggregate.Pipeline, count int) (done bool, err error) {
	fields, more := p.Next()
	total, mark, n := p.Total(), r.w.Mark(), 0
	for ; more; fields, more = p.Next() {
		if !r.fits(fields, mark) {
			return true, aggregate.ErrTooLarge
		}
		r.row(p, fields)
		n++
		if n == count {
			break
		}
	}
	if r.w.Proto3 {
		total = p.Total()
	} else if r.countsRows {
		total = n
	}
	if n == 0 && r.view.Paused() { // the pipeline carries its total over to the next chunk
		total = 0
	} else {
		p.ResetTotal()
	}

	r.insertHead(mark, total, n)
	if r.w.Proto3 {
		writeWarnings(r.w, "warning", r.view.Warnings())
	}
	return !more && !r.view.Paused(), p.Err()
}

// insertHead puts the beginning of a reply before its n rows, which begin at mark.
func (r rowWriter) insertHead(mark, total, n int) {
	const headBytes = 128
	head := resp.Writer{Buf: make([]byte, 0, headBytes), Proto3: r.w.Proto3}
	if r.w.Proto3 {
		search.WriteResultsHeader(&head, total, r.expand)
		head.Array(n)
	} else {
		head.Array(1 + n*r.parts())
		head.Int(int64(total))
	}
	search.InsertHeader(r.w, mark, r.view.Budget(), func() { r.w.Buf = slices.Insert(r.w.Buf, mark, head.Buf...) })
}

// profile tells the profiler, if there is one, what the stages of p have done.
func profile(profiler *search.Profiler, p *aggregate.Pipeline) {
	if profiler == nil {
		return
	}
	for _, s := range p.Stages() {
		profiler.AddStep(s.Name, s.Rows, s.Duration)
	}
}

// fits reports whether a reply that began at mark has room for one more row.
func (r rowWriter) fits(fields []aggregate.Field, mark int) bool {
	size := 0
	for _, f := range fields {
		size += len(f.Name) + expr.Size(f.Value)
	}
	return r.view.ChargeReply(size) && len(r.w.Buf)-mark+size <= 2*aggregate.MaxBytes
}

func writeWarnings(w *resp.Writer, name string, all []string) {
	w.SimpleString(name)
	w.Array(len(all))
	for _, warning := range all {
		w.SimpleString(warning)
	}
}

// row writes the last result of p, whose fields the caller has got.
func (r rowWriter) row(p *aggregate.Pipeline, fields []aggregate.Field) {
	if r.w.Proto3 {
		r.w.Map(r.parts() + 1)
	}
	if r.scores {
		r.label("score")
		r.score(p)
	}
	if r.payloads {
		r.label("payload")
		r.value(p.Value(shownPayload))
	}
	if r.sortKeys {
		r.label("sortkey")
		r.sortKey(p.SortKey())
	}
	if !r.noContent {
		r.label("extra_attributes")
		r.w.Map(len(fields))
		r.fields(fields)
	}
	if r.w.Proto3 {
		r.label("values")
		r.w.Array(0)
	}
}

// label names the next part of a row in RESP3. In RESP2, its position does that.
func (r rowWriter) label(name string) {
	if r.w.Proto3 {
		r.w.SimpleString(name)
	}
}

// score writes the score of p's last result. A group has the score 0.
func (r rowWriter) score(p *aggregate.Pipeline) {
	score, _ := p.Value(shownScore).Float()
	if !r.explanations {
		r.w.Double(score)
		return
	}
	r.w.Array(2)
	r.w.Double(score)
	r.explanation(p.Value(shownExplanation))
}

// sortKey writes a number prefixed with #, or a text prefixed with $.
func (r rowWriter) sortKey(v expr.Value) {
	const allDigits = 17
	switch v.Kind() {
	case expr.KindNumber:
		x, _ := v.Float()
		r.w.Bulk(document.AppendNumber([]byte("#"), x, allDigits))
	case expr.KindString:
		r.w.BulkString("$" + v.Text())
	default:
		r.w.Null()
	}
}

// fields writes names and values in turn.
func (r rowWriter) fields(fields []aggregate.Field) {
	for _, f := range fields {
		r.w.BulkString(f.Name)
		r.value(f.Value)
	}
}

// value writes v. For a list or a map, the switch writes only the header, and the loop the items.
func (r rowWriter) value(v expr.Value) {
	switch kind := v.Kind(); {
	case v.JSON() != "":
		document.Value{Kind: document.JSON, Bytes: []byte(v.JSON())}.Write(r.w, r.expand)
	case kind == expr.KindString:
		r.w.BulkString(v.Text())
	case kind == expr.KindNumber:
		x, _ := v.Float()
		r.number(x)
	case kind == expr.KindList:
		r.w.Array(len(v.Items()))
	case kind == expr.KindMap:
		r.w.Map(len(v.Items()) / 2)
	default:
		r.w.Null()
	}
	for _, item := range v.Items() {
		r.view.Budget().Work(2) // one list may be most of the reply
		r.value(item)
	}
}

// number writes a string, unless FORMAT EXPAND asks for the types of RESP3.
func (r rowWriter) number(x float64) {
	switch {
	case !r.expand:
		r.w.Bulk(expr.AppendNumber(make([]byte, 0, 24), x))
	case x == float64(num.ToInt64(x)):
		r.w.Int(int64(x))
	default:
		r.w.Double(x)
	}
}
