package jsoncmd

import (
	"cmp"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
)

const (
	errFormatRESP2 = command.ReplyError("ERR FORMAT argument is not supported on RESP2")
	errReplyFormat = command.ReplyError("ERR wrong reply format")
)

// form writes a value as a reply.
type form func(w *resp.Writer, v jsondoc.Value)

// expansions are the values of FORMAT that ask for the types of RESP3.
var expansions = map[string]form{"EXPAND": json.WriteExpanded, "EXPAND1": writeShallow}

func writeText(w *resp.Writer, v jsondoc.Value) {
	mark := w.Mark()
	w.Buf = v.AppendText(w.Buf)
	w.PatchBulk(mark)
}

// writeShallow leaves strings and containers as text.
func writeShallow(w *resp.Writer, v jsondoc.Value) {
	if v.Kind().IsContainer() || v.Kind() == jsondoc.String {
		writeText(w, v)
	} else {
		json.WriteExpanded(w, v)
	}
}

// JSON.GET key [INDENT text] [NEWLINE text] [SPACE text] [FORMAT format] [NOESCAPE] [path ...]

func get(c *call) error {
	paths, expand, err := parseGet(c, make([][]byte, 0, 4))
	if err != nil {
		return err
	}
	if found, err := c.read(0); !found {
		return c.orNull(err)
	}
	if len(paths) == 0 {
		paths = append(paths, legacyRoot)
	}
	switch {
	case expand != nil:
		return getExpanded(c, paths, c.copying(expand))
	case len(paths) > 1:
		return getSeveral(c, paths)
	}
	return getOne(c, paths[0])
}

// maxIndent bounds what a line may repeat for each level, in bytes.
const maxIndent = 4 << 10

func parseGet(c *call, paths [][]byte) (_ [][]byte, expand form, err error) {
	style, a := &c.printer.Style, c.ctx.Args(2)
	for *style = (jsondoc.Style{}); a.More(); {
		switch {
		case a.Flag("indent"):
			style.Indent = a.Next()
		case a.Flag("newline"):
			style.Newline = a.Next()
		case a.Flag("space"):
			style.Space = a.Next()
		case a.Flag("noescape"):
		case a.Flag("format"):
			if !c.w.Proto3 {
				return nil, nil, errFormatRESP2
			}
			name := a.Next()
			expand = expansions[string(name)]
			if expand == nil && string(name) != "STRING" && a.Err() == nil {
				return nil, nil, errReplyFormat
			}
		default:
			paths = append(paths, a.Next())
		}
	}
	switch {
	case a.Err() != nil:
		err = c.errArity()
	case len(style.Indent) > maxIndent:
		err = command.ReplyError("ERR INDENT is too long")
	}
	return paths, expand, err
}

func getOne(c *call, path []byte) error {
	if err := c.parsePath(path); err != nil {
		return err
	}
	mark := c.w.Mark()
	found, err := printMatches(c, c.path.Legacy(), 0)
	if err == nil && !found {
		return errNoPath(c.path.String(), "")
	}
	if err == nil {
		c.w.PatchBulk(mark)
	}
	return err
}

// getSeveral replies with an object that has a member for each path.
func getSeveral(c *call, paths [][]byte) error {
	legacy := !slices.ContainsFunc(paths, func(p []byte) bool { return !jsonpath.IsLegacy(p) })
	w, mark, seen, before := c.w, c.w.Mark(), map[string]bool{}, byte('{')
	for _, path := range paths {
		if seen[string(path)] {
			continue
		}
		if err := c.parsePath(path); err != nil {
			return err
		}
		w.Buf = jsondoc.AppendQuoted(c.printer.AppendBreak(append(w.Buf, before), 1), path)
		w.Buf = append(append(w.Buf, ':'), c.printer.Space...)
		found, err := printMatches(c, legacy, 1)
		if err != nil {
			return err
		}
		if !found {
			return errNoPath(string(path), "")
		}
		seen[string(path)], before = true, ','
	}
	w.Buf = append(c.printer.AppendBreak(w.Buf, 0), '}')
	w.PatchBulk(mark)
	return nil
}

func getExpanded(c *call, paths [][]byte, expand form) error {
	c.w.Array(len(paths))
	for _, path := range paths {
		if err := c.parsePath(path); err != nil {
			return err
		}
		if err := c.writeMatches(anyKind, expand); err != nil {
			return err
		}
	}
	return nil
}

// printMatches appends the text of the first match, or of an array of all, at a level of nesting.
// found is false if it has written nothing, because there is no first match.
func printMatches(c *call, first bool, level int) (found bool, err error) {
	if first {
		if err := c.collect(&c.path, true); err != nil || len(c.matches) == 0 {
			return false, err
		}
		printValue(c, c.matches[0].value, level)
		return true, c.checkReply(0)
	}
	w := c.w
	w.Raw("[")
	n, err := c.eachMatch(func(i int, v jsondoc.Value) {
		if i > 0 {
			w.Raw(",")
		}
		w.Buf = c.printer.AppendBreak(w.Buf, level+1)
		printValue(c, v, level+1)
	})
	if n > 0 {
		w.Buf = c.printer.AppendBreak(w.Buf, level)
	}
	w.Raw("]")
	return true, cmp.Or(err, c.checkReply(0))
}

// printValue stops when the budget is spent.
func printValue(c *call, v jsondoc.Value, level int) {
	if c.printer.Compact() && c.doc.Size() <= smallDocument {
		c.w.Buf = v.AppendText(c.w.Buf)
		return
	}
	const checkEvery = 16 << 10
	c.printer.Start(v, level)
	for done := false; !done && c.checkReply(0) == nil; {
		c.w.Buf, done = c.printer.Append(c.w.Buf, checkEvery)
	}
}

// JSON.MGET key [key ...] path

func mget(c *call) error {
	keys := len(c.ctx.Argv) - 2
	c.printer.Style = jsondoc.Style{}
	c.w.Array(keys)
	valid := c.path.Reset(c.ctx.Arg(keys+1)) == nil
	for i := range keys {
		if found, _ := c.read(i); !found || !valid {
			c.w.Null()
			continue
		}
		mark := c.w.Mark()
		found, err := printMatches(c, c.path.Legacy(), 0)
		switch {
		case err != nil:
			return err
		case found:
			c.w.PatchBulk(mark)
		default:
			c.w.Null()
		}
	}
	return nil
}
