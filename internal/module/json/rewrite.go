package json

import (
	"slices"

	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/value"
)

func appendCommands(dst, key []byte, o value.Object) []byte {
	r := rewriter{key: key}
	for dst = r.start(dst, Root(o)); !r.done(); {
		dst = r.next(dst)
	}
	return dst
}

// rewriter states a document as commands of moderate size. It creates a large container
// empty and then fills it.
type rewriter struct {
	key     []byte
	open    []filling
	printer jsondoc.Printer
	text    []byte
	args    resp.Writer
}

type filling struct {
	path   []byte
	object bool
	cursor jsondoc.Cursor
}

// maxPath is the length of a path from which a container is stated whole, since each of its
// members would repeat the path.
const maxPath = 1024

func (r *rewriter) done() bool { return len(r.open) == 0 }

func (r *rewriter) start(dst []byte, root jsondoc.Value) []byte {
	path := []byte("$")
	return resp.AppendCommand(dst, []byte("JSON.SET"), r.key, path, r.textOf(root, path))
}

// textOf returns a view of v as text. For a large container it returns an empty one, and opens v.
func (r *rewriter) textOf(v jsondoc.Value, path []byte) []byte {
	whole := !v.Kind().IsContainer() || len(path) > maxPath
	if whole {
		r.text = v.AppendText(r.text[:0])
	} else {
		r.printer.Start(v, 0)
		r.text, whole = r.printer.Append(r.text[:0], wholeText)
	}
	if whole {
		return r.text
	}
	r.open = append(r.open, filling{slices.Clone(path), v.Kind() == jsondoc.Object, v.Cursor(0)})
	if v.Kind() == jsondoc.Object {
		return []byte("{}")
	}
	return []byte("[]")
}

// next appends a command that adds to the innermost open container, or closes that.
func (r *rewriter) next(dst []byte) []byte {
	depth := len(r.open)
	f, w := r.open[depth-1], &r.args
	if !f.cursor.More() {
		r.open = r.open[:depth-1]
		return dst
	}
	words, path := 1, slices.Concat(f.path, []byte("[-1]"))
	w.Buf = w.Buf[:0]
	if f.object {
		w.BulkString("JSON.MSET")
	} else {
		w.BulkString("JSON.ARRAPPEND")
		w.Bulk(r.key)
		w.Bulk(f.path)
		words += 2
	}
	for start := len(w.Buf); f.cursor.More() && len(r.open) == depth && len(w.Buf)-start < partText; words++ {
		if f.object {
			path = jsonpath.AppendName(path[:len(f.path)], f.cursor.Next().Bytes())
			w.Bulk(r.key)
			w.Bulk(path)
			words += 2
		}
		w.Bulk(r.textOf(f.cursor.Next(), path))
	}
	r.open[depth-1] = f
	out := resp.Writer{Buf: dst}
	out.Array(words)
	out.RawBytes(w.Buf)
	return out.Buf
}
