package document

import (
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
)

// Write writes v as a string. With expand, numbers and JSON get the types of RESP3.
func (v Value) Write(w *resp.Writer, expand bool) {
	switch {
	case v.Kind == Missing:
		w.Null()
	case v.Kind == Number && expand:
		w.Double(v.Number)
	case v.Kind == Number:
		var buf [32]byte
		w.Bulk(AppendNumber(buf[:0], v.Number, 12))
	case v.Kind == JSON && expand:
		if tree, err := new(jsondoc.Parser).Parse(v.Bytes); err == nil { // the brackets may make it too deep
			writeTree(w, tree)
			return
		}
		fallthrough
	default:
		w.Bulk(v.Bytes)
	}
}

// writeTree differs from JSON.GET's form in that booleans are integers.
func writeTree(w *resp.Writer, v jsondoc.Value) {
	switch v.Kind() {
	case jsondoc.Array:
		w.Array(v.Len())
		for e := range v.Elements() {
			writeTree(w, e)
		}
	case jsondoc.Object:
		w.Map(v.Len())
		for name, e := range v.Members() {
			w.Bulk(name)
			writeTree(w, e)
		}
	case jsondoc.Bool:
		w.Int(int64(new(Source).scalar(v).Number))
	default:
		json.WriteExpanded(w, v)
	}
}
