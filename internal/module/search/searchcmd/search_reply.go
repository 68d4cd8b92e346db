package searchcmd

import (
	"cmp"
	"slices"

	"sigrun/internal/module/search"
	"sigrun/internal/module/search/collector"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
	"sigrun/internal/net/resp"
)

// The reply of FT.SEARCH has another shape in each protocol:
//
//	RESP2: [total, key, score, payload, sort key, content, key, …]
//	RESP3: {attributes, total_results, format, results: [{id, score, …}, …], warning}
//
// Of the parts of a result, only the key is always there. Both shapes have them in the same order, so one function
// writes both, and label adds the names for RESP3. When a limit is reached, the writers just stop (see stopped). The
// unfinished reply is then thrown away.

// writePage writes the reply of a single server. It prefetches the keys of the hits in batches, just before it reads
// them.
func (r *results) writePage(total int, page []collector.Hit) {
	r.writeReply(total, len(page), func(i int) {
		if i%search.PrefetchBatch == 0 {
			r.prefetch(page[i:])
		}
		r.writeResult(&page[i])
	})
}

// writeReply writes a reply around n results.
func (r *results) writeReply(total, n int, writeResult func(i int)) {
	w := r.w
	r.view.EndSearch()
	if w.Proto3 {
		search.WriteResultsHeader(w, total, r.request.Expand)
		w.Array(n)
	} else {
		w.Array(1 + n*r.partsPerResult())
		w.Int(int64(total))
	}

	for i := 0; i < n && !r.stopped(); i++ {
		writeResult(i)
	}
	if !r.noContent {
		r.view.EndStage("Loader", n)
	}
	if w.Proto3 {
		write(w, "warning", simpleStrings(r.view.Warnings()))
	}
}

// stopped reports whether the reply is going to be thrown away.
func (r *results) stopped() bool {
	return r.view.Expired() || !r.view.ChargeReply(0)
}

// readsKeys reports whether the results show more than distances, which come first among the outputs.
func (r *results) readsKeys() bool {
	return !r.noContent && (r.returned == nil || r.outputs[len(r.outputs)-1].distance == notDistance)
}

func (r *results) prefetch(page []collector.Hit) {
	ids := make([]uint64, 0, search.PrefetchBatch)
	for _, h := range page[:min(len(page), cap(ids))] {
		ids = append(ids, h.ID)
	}
	if r.readsKeys() {
		r.view.Prefetch(ids)
	} else {
		r.matches.PrefetchDocs(ids)
	}
}

// partsPerResult is the number of things that the reply says about each document.
func (r *results) partsPerResult() int {
	n := 1 // the key is always sent
	for _, sent := range [...]bool{r.scores, r.payloads, r.sortKeys, !r.noContent} {
		if sent {
			n++
		}
	}
	return n
}

// label names the next part of a result in RESP3. In RESP2, its position does that.
func (r *results) label(name string) {
	if r.w.Proto3 {
		r.w.SimpleString(name)
	}
}

// writeResult writes one hit. The search has moved on since it found the hit, so it has to revisit the document.
func (r *results) writeResult(h *collector.Hit) {
	w, m := r.w, r.matches
	m.Revisit(h.ID, r.scores || r.hasMarkup())
	r.doc = m.Doc()
	if w.Proto3 {
		w.Map(r.partsPerResult() + 1)
	}
	r.label("id")
	w.Bulk(r.doc.Key())

	if r.explain {
		r.label("score")
		write(w, list{m.Score(), explanation(m.Explain())})
	} else if r.scores {
		r.label("score")
		w.Double(m.Score())
	}
	if r.payloads {
		r.label("payload")
		bulkOrNull(w, r.doc.Payload())
	}
	if r.sortKeys {
		r.label("sortkey")
		bulkOrNull(w, r.sortKey(h.Key))
	}
	if !r.noContent {
		r.label("extra_attributes")
		r.writeContent()
	}
	if w.Proto3 {
		r.label("values")
		w.Array(0)
	}
}

func bulkOrNull(w *resp.Writer, b []byte) {
	if b == nil {
		w.Null()
	} else {
		w.Bulk(b)
	}
}

// sortKey formats a value for WITHSORTKEYS: a number prefixed with #, or a text prefixed with $.
func (r *results) sortKey(v document.Value) []byte {
	const allDigits = 17
	switch {
	case r.sortBy == nil || v.Kind == document.Missing:
		return nil
	case v.Kind == document.Number:
		return document.AppendNumber([]byte("#"), v.Number, allDigits)
	}
	return append([]byte("$"), v.Bytes...)
}

func explanation(e searcher.Explanation) any {
	if e.Children == nil {
		return e.Text
	}
	var children list
	for _, child := range e.Children {
		children = append(children, explanation(child))
	}
	return list{e.Text, children}
}

// writeContent writes the attributes of the current document.
//
// Missing values are left out, so their number is known only at the end, and is then patched in.
func (r *results) writeContent() {
	mark := r.w.Mark()
	r.written = 0
	for i := 0; i < len(r.outputs) && !r.stopped(); i++ {
		o := &r.outputs[i]
		v := r.value(o)
		o.present = v.Kind != document.Missing || v.Null
		if o.present {
			r.writeAttribute(o.name, o.column.Field(), v)
		}
	}
	if r.returned == nil {
		r.view.Each(r.doc, func(name []byte, v document.Value) {
			hasName := func(o output) bool { return o.present && slices.Equal(o.name, name) }
			if !slices.ContainsFunc(r.outputs, hasName) {
				r.writeAttribute(name, nil, v)
			}
		})
	}
	r.w.PatchMap(mark, r.written)
}

// writeAttribute writes a name and its value, highlighted or summarized if requested. If f is nil, the schema field is
// looked up by name.
func (r *results) writeAttribute(name []byte, f *schema.Field, v document.Value) {
	if r.hasMarkup() {
		v = r.markUp(name, cmp.Or(f, r.schema.Field(string(name))), v)
	}
	if !r.view.ChargeReply(len(name) + len(v.Bytes)) {
		return
	}
	r.written++
	r.w.Bulk(name)
	v.Write(r.w, r.request.Expand)
}
