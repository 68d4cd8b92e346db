package json

import (
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
)

// WriteExpanded writes v in the types of RESP3, as FORMAT EXPAND asks.
func WriteExpanded(w *resp.Writer, v jsondoc.Value) {
	switch v.Kind() {
	case jsondoc.Null:
		w.Null()
	case jsondoc.Bool:
		w.Bool(v.Bool())
	case jsondoc.Int:
		w.Int(v.Int())
	case jsondoc.Float:
		w.Double(v.Float())
	case jsondoc.String:
		w.Bulk(v.Bytes())
	case jsondoc.Array:
		w.Array(v.Len())
	case jsondoc.Object:
		w.Map(v.Len())
	}
	if !v.Kind().IsContainer() {
		return
	}

	// A RESP map has its names and values in the same order as the cursor.
	for c := v.Cursor(0); c.More(); {
		WriteExpanded(w, c.Next())
	}
}
