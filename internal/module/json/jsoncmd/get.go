package jsoncmd

import (
	"cmp"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
)

// JSON.GET and JSON.MGET reply with JSON text. Its shape depends on the paths:
//
//	a legacy path   its first match
//	a JSONPath      an array of all its matches, which may be empty
//	a projection    an array of its results
//	several paths   an object with one of those for each path
//
// The text is printed straight into the reply, and PatchBulk puts its length in front afterwards. An error may come
// halfway through; call.end then takes the unfinished reply back.

// get answers JSON.GET key [INDENT text] [NEWLINE text] [SPACE text] [FORMAT format] [NOESCAPE] [path ...].
func get(r *reader) error {
	const usualPaths = 4 // up to this many paths need no heap allocation
	paths, expand, err := parseGet(r.ctx, &r.printer.Style, make([][]byte, 0, usualPaths))
	if err != nil {
		return err
	}
	if found, err := r.open(0); !found {
		return orNull(r.ctx, err)
	}
	if len(paths) == 0 {
		paths = append(paths, defaultPath)
	}

	switch {
	case expand != nil:
		return r.getExpanded(paths, r.chargedFirst(expand))
	case len(paths) > 1:
		return r.getSeveral(paths)
	}
	return r.getOne(paths[0])
}

// maxIndent is the length of the longest INDENT, in bytes. Each line repeats it for each level.
const maxIndent = 4 << 10

// parseGet sets style, and appends to paths. Options and paths may come in any order. expand is nil unless the client
// asks for the types of RESP3.
func parseGet(ctx *command.Ctx, style *jsondoc.Style, paths [][]byte) (_ [][]byte, expand format, err error) {
	*style = jsondoc.Style{}
	a := ctx.Args(2)
	for a.More() {
		switch {
		case a.Flag("indent"):
			style.Indent = a.Next()
		case a.Flag("newline"):
			style.Newline = a.Next()
		case a.Flag("space"):
			style.Space = a.Next()
		case a.Flag("noescape"): // a relic of RedisJSON 1, without effect
		case a.Flag("format"):
			if !ctx.W.Proto3 && len(paths) == 0 { // after a path, RedisJSON ignores the option in RESP2
				return nil, nil, errFormatRESP2
			}
			name := a.Next()
			expand = expandedFormats[string(name)]
			if a.Err() == nil && expand == nil && string(name) != "STRING" {
				return nil, nil, errReplyFormat
			}
		default:
			paths = append(paths, a.Next())
		}
	}

	switch {
	case a.Err() != nil: // an option lacks its value
		return nil, nil, command.ErrArity(ctx.Spec)
	case len(style.Indent) > maxIndent:
		return nil, nil, errLongIndent
	case !ctx.W.Proto3:
		expand = nil
	}
	return paths, expand, nil
}

func (r *reader) getOne(path []byte) error {
	if err := r.setPathOrProjection(path); err != nil {
		return err
	}

	mark := r.out.Mark()
	found, err := r.printMatches(r.path.Legacy(), 0)
	if err != nil {
		return err
	}
	if !found {
		return errNoMatch(r.path.String(), anyKind)
	}
	r.out.PatchBulk(mark)
	return nil
}

// getSeveral replies with the text of an object that has a member for each path. If one path is a JSONPath, all are
// answered like one.
func (r *reader) getSeveral(paths [][]byte) error {
	allLegacy := !slices.ContainsFunc(paths, func(p []byte) bool { return !jsonpath.IsLegacy(p) })
	out := r.out
	mark := out.Mark()
	out.Raw("{")

	seen := map[string]bool{}
	for _, path := range paths {
		if seen[string(path)] {
			continue
		}
		if err := r.setPathOrProjection(path); err != nil {
			return err
		}

		if len(seen) > 0 {
			out.Raw(",")
		}
		out.Buf = r.printer.AppendBreak(out.Buf, 1)
		out.Buf = jsondoc.AppendQuoted(out.Buf, path)
		out.Raw(":")
		out.RawBytes(r.printer.Space)

		found, err := r.printMatches(allLegacy && r.path.Legacy(), 1)
		if err != nil {
			return err
		}
		if !found {
			return errNoMatch(string(path), anyKind)
		}
		seen[string(path)] = true
	}

	out.Buf = r.printer.AppendBreak(out.Buf, 0)
	out.Raw("}")
	out.PatchBulk(mark)
	return nil
}

// getExpanded replies with an array of matches for each path, even for a legacy path.
func (r *reader) getExpanded(paths [][]byte, expand format) error {
	r.out.Array(len(paths))
	for _, path := range paths {
		if err := r.setPathOrProjection(path); err != nil {
			return err
		}
		if err := r.writeMatches(anyKind, expand); err != nil {
			return err
		}
	}
	return nil
}

// mget answers JSON.MGET key [key ...] path. Like RedisJSON, it replies with null instead of an error for a key of
// another type.
func mget(r *reader) error {
	keys := len(r.ctx.Argv) - 2
	if err := r.setPathOrProjection(r.ctx.Arg(keys + 1)); err != nil {
		return err
	}
	r.printer.Style = jsondoc.Style{}

	r.out.Array(keys)
	for i := range keys {
		if found, _ := r.open(i); !found {
			r.out.Null()
			continue
		}

		mark := r.out.Mark()
		found, err := r.printMatches(r.path.Legacy(), 0)
		switch {
		case err != nil:
			return err
		case found:
			r.out.PatchBulk(mark)
		default:
			r.out.Null()
		}
	}
	return nil
}

// printMatches appends JSON text to the reply, indented for a level of nesting. That is an array of all matches of the
// current path or, if legacy is set, the first match. If there is no first match, it writes nothing and found is false.
func (r *reader) printMatches(legacy bool, level int) (found bool, err error) {
	if legacy {
		if found, err := r.findFirst(anyKind); !found {
			return false, err
		}
		r.printValue(r.first, level)
		return true, r.meter.chargeReply(0)
	}

	out := r.out
	out.Raw("[")
	n, err := r.eachMatch(func(i int, v jsondoc.Value) {
		if i > 0 {
			out.Raw(",")
		}
		out.Buf = r.printer.AppendBreak(out.Buf, level+1)
		r.printValue(v, level+1)
	})
	if n > 0 {
		out.Buf = r.printer.AppendBreak(out.Buf, level)
	}
	out.Raw("]")
	return true, cmp.Or(err, r.meter.chargeReply(0))
}

// printValue appends the text of v to the reply. It stops early when the budget is spent.
func (r *reader) printValue(v jsondoc.Value, level int) {
	if r.printer.Compact() && r.size <= smallDocument {
		r.out.Buf = v.AppendText(r.out.Buf)
		return
	}

	// Indentation can make the text far larger than the document, so it is printed and charged in pieces.
	const bytesPerCharge = 16 << 10
	r.printer.Start(v, level)
	for done := false; !done && r.meter.chargeReply(0) == nil; {
		r.out.Buf, done = r.printer.Append(r.out.Buf, bytesPerCharge)
	}
}
