package jsoncmd

import (
	"strconv"

	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
)

// format writes one reply about a value.
type format func(out *resp.Writer, v jsondoc.Value)

// expandedFormats are the values of the option FORMAT that ask for the types of RESP3.
var expandedFormats = map[string]format{
	"EXPAND":  json.WriteExpanded,
	"EXPAND1": writeShallow,
}

// writeText writes v as a string of JSON text.
func writeText(out *resp.Writer, v jsondoc.Value) {
	mark := out.Mark()
	out.Buf = v.AppendText(out.Buf)
	out.PatchBulk(mark)
}

// writeShallow expands numbers, booleans and null. It leaves strings and containers as JSON text.
func writeShallow(out *resp.Writer, v jsondoc.Value) {
	if v.Kind().IsContainer() || v.Kind() == jsondoc.String {
		writeText(out, v)
	} else {
		json.WriteExpanded(out, v)
	}
}

// writeBracketed is the format of JSON.RESP. A container becomes an array whose first element is its opening bracket.
func writeBracketed(out *resp.Writer, v jsondoc.Value) {
	switch v.Kind() {
	case jsondoc.Bool:
		out.SimpleString(strconv.FormatBool(v.Bool()))
		return
	case jsondoc.Array:
		out.Array(1 + v.Len())
		out.SimpleString("[")
	case jsondoc.Object:
		out.Array(1 + 2*v.Len())
		out.SimpleString("{")
	default:
		json.WriteExpanded(out, v)
		return
	}

	for c := v.Cursor(0); c.More(); {
		writeBracketed(out, c.Next())
	}
}

func writeLen(out *resp.Writer, v jsondoc.Value) { out.Int(int64(v.Len())) }

func writeTypeName(out *resp.Writer, v jsondoc.Value) { out.BulkString(v.TypeName()) }
