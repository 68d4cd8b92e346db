package jsoncmd

import (
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
)

// A path can match several arrays, and each command here acts on all of them, in the stages that writer describes.
// Whatever can fail, such as an index out of bounds, is checked for every target before editEach changes the first. A
// negative index counts from the end of each array.

// arrAppend answers JSON.ARRAPPEND key path value [value ...].
func arrAppend(w *writer) error {
	path := w.ctx.Arg(2)
	if err := w.parseElements(w.ctx.Argv[3:]); err != nil {
		return err
	}
	if err := w.prepare(path, anArray); err != nil {
		return err
	}
	if w.path.Legacy() && len(w.targets) == 0 {
		return errNoMatch(string(path), anArray)
	}
	return w.insertElements(func(n int) int { return n })
}

// arrInsert answers JSON.ARRINSERT key path index value [value ...].
func arrInsert(w *writer) error {
	a := w.ctx.Args(2)
	path := a.Next()
	index := a.IntOr(errNotInteger)
	if err := a.Err(); err != nil {
		return err
	}
	if err := w.parseElements(a.Rest()); err != nil {
		return err
	}

	if err := w.prepareStrictly(path, anArray); err != nil {
		return err
	}
	for _, m := range w.targets {
		if n := int64(m.value.Len()); index > n || index < -n {
			return errOutOfBounds
		}
	}
	return w.insertElements(func(n int) int { return clampIndex(index, n, n) })
}

// parseElements parses texts into w.values.
func (w *writer) parseElements(texts [][]byte) error {
	w.values = w.values[:0]
	for _, text := range texts {
		v, err := w.parseValue(text, withoutCode)
		if err != nil {
			return err
		}
		w.values = append(w.values, v)
	}
	return nil
}

// insertElements puts w.values into each target, and replies with the new lengths. position says where they go in an
// array of n elements.
func (w *writer) insertElements(position func(n int) int) error {
	var added addedValue
	for _, v := range w.values {
		added.size += w.targets.sizeAtEach(v)
		added.depth = max(added.depth, 1+v.Depth())
	}
	if err := w.checkLimits(added); err != nil {
		return err
	}

	return w.editEach(func(out *resp.Writer, p jsondoc.Place, array jsondoc.Value) bool {
		n := array.Len()
		w.editor.Insert(p, position(n), w.values)
		out.Int(int64(n + len(w.values)))
		return true
	})
}

// popArgs are the arguments of JSON.ARRPOP.
type popArgs struct {
	write     format
	hasFormat bool
	path      []byte
	index     int64
	badIndex  bool // the index argument is not an integer
}

// afterPopFormat is the number of the first argument after the option FORMAT.
const afterPopFormat = 4

func parsePop(ctx *command.Ctx) (popArgs, error) {
	p := popArgs{write: writeText, path: defaultPath, index: -1}
	a := ctx.Args(2)

	expands := false
	if a.Option("format") {
		p.hasFormat = true
		name := a.Next()
		if expand := expandedFormats[string(name)]; expand != nil {
			p.write = expand
			expands = true
		} else if string(name) != "STRINGS" {
			return p, errReplyFormat
		}
		if !ctx.W.Proto3 && !ctx.Replayed() {
			return p, errFormatRESP2
		}
	}

	if a.More() {
		p.path = a.Next()
	}
	if expands && jsonpath.IsLegacy(p.path) {
		return p, errFormatLegacy
	}

	if a.More() {
		if index, ok := num.ParseInt(a.Next()); ok {
			p.index = index
		} else {
			p.badIndex = !ctx.Replayed()
		}
	}
	return p, nil
}

// arrPop answers JSON.ARRPOP key [FORMAT format] [path [index]].
func arrPop(w *writer) error {
	args, err := parsePop(w.ctx)
	if err != nil {
		return err
	}
	if err := w.prepareStrictly(args.path, anArray); err != nil {
		return err
	}
	// RedisJSON takes a malformed index for -1. Sigrun agrees with it only where that changes nothing.
	if args.badIndex && len(w.targets) > 0 {
		return errNotInteger
	}
	if err := w.reserveReplies(poppedSize(w.doc, w.targets, args.index)); err != nil {
		return err
	}

	return w.editEach(func(out *resp.Writer, p jsondoc.Place, array jsondoc.Value) bool {
		n := array.Len()
		if n == 0 {
			out.Null()
			return false
		}
		if args.hasFormat && w.ctx.Outcome.Effects.Count() == 0 {
			// Replicas read the feed in RESP2, where RedisJSON refuses FORMAT.
			argv := w.ctx.Argv
			w.ctx.Effect(slices.Concat(argv[:2], argv[afterPopFormat:])...)
		}

		i := clampIndex(args.index, n, n-1)
		args.write(out, array.Child(i))
		w.editor.Delete(p, i, i+1)
		return true
	})
}

// poppedSize estimates from above how many bytes the reply of JSON.ARRPOP has. It is 0 for a small document.
func poppedSize(doc jsondoc.Doc, targets targetList, index int64) (size int) {
	if doc.Size() <= smallDocument {
		return 0
	}

	targets = slices.Clone(targets) // the original order decides the reply to a legacy path
	targets.sortByPlace()
	for i, m := range targets {
		if i > 0 && targets[i-1].contains(m) { // nested arrays: one pop changes what the other returns
			return doc.Root().PrintedSize()
		}
		if n := m.value.Len(); n > 0 {
			popped := m.value.Child(clampIndex(index, n, n-1))
			size += popped.PrintedSize()
		}
	}
	return size
}

// arrTrim answers JSON.ARRTRIM key path start stop. The element at stop is kept.
func arrTrim(w *writer) error {
	a := w.ctx.Args(2)
	path := a.Next()
	start := a.IntOr(errNotInteger)
	stop := a.IntOr(errNotInteger)
	if err := a.Err(); err != nil {
		return err
	}
	if err := w.prepareStrictly(path, anArray); err != nil {
		return err
	}

	return w.editEach(func(out *resp.Writer, p jsondoc.Place, array jsondoc.Value) bool {
		n := array.Len()
		to := min(n, clampIndex(stop, n, n)+1)
		from := clampIndex(start, n, to)
		// The tail goes first, so that the positions in the head stay valid.
		w.editor.Delete(p, to, n)
		w.editor.Delete(p, 0, from)

		kept := to - from
		out.Int(int64(kept))
		return kept < n
	})
}
