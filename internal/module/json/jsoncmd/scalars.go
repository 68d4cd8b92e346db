package jsoncmd

import (
	"strconv"

	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
)

// toggle answers JSON.TOGGLE key path with the new values: as a word for a legacy path, and as 1 or 0 for a JSONPath.
func toggle(w *writer) error {
	if err := w.prepareStrictly(w.ctx.Arg(2), aBool); err != nil {
		return err
	}

	return w.editEach(func(out *resp.Writer, p jsondoc.Place, v jsondoc.Value) bool {
		negated := !v.Bool()
		w.editor.Replace(p, w.parser.Bool(negated))
		switch {
		case w.path.Legacy():
			out.BulkString(strconv.FormatBool(negated))
		case negated:
			out.Int(1)
		default:
			out.Int(0)
		}
		return true
	})
}

// strAppend answers JSON.STRAPPEND key [path] value with the new lengths in bytes.
func strAppend(w *writer) error {
	path, text := defaultPath, w.ctx.Arg(2)
	if len(w.ctx.Argv) > 3 {
		path, text = w.ctx.Arg(2), w.ctx.Arg(3)
	}
	if err := w.prepareStrictly(path, aString); err != nil {
		return err
	}

	var suffix []byte
	if len(w.targets) > 0 { // otherwise RedisJSON does not look at the value
		v, err := w.parseValue(text, withCode)
		if err != nil {
			return err
		}
		if v.Kind() != jsondoc.String {
			return errWrongKind(jsondoc.String, string(text))
		}
		suffix = v.Bytes()
		if err := w.checkLimits(addedValue{size: len(suffix)}); err != nil {
			return err
		}
	}

	return w.editEach(func(out *resp.Writer, p jsondoc.Place, v jsondoc.Value) bool {
		out.Int(int64(v.Len() + len(suffix)))
		w.editor.AppendString(p, suffix)
		return true
	})
}
