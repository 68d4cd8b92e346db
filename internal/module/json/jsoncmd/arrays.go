package jsoncmd

import (
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
)

// parseValues parses the arguments from number i on into values.
func (c *call) parseValues(i int) error {
	c.values = c.values[:0]
	for _, text := range c.ctx.Argv[i:] {
		v, err := c.parse(text, "")
		if err != nil {
			return err
		}
		c.values = append(c.values, v)
	}
	return nil
}

// insert puts the values into each target, where position says for its length.
func insert(c *call, position func(n int) int) error {
	size, depth := 0, 0
	for _, v := range c.values {
		size, depth = size+c.sizeAtTargets(v), max(depth, v.Depth())
	}
	if err := c.checkRoom(size, 1+depth, false); err != nil {
		return err
	}
	return c.editEach(func(w *resp.Writer, p jsondoc.Place, array jsondoc.Value) bool {
		w.Int(int64(array.Len() + len(c.values)))
		c.editor.Insert(p, position(array.Len()), c.values)
		return true
	})
}

// JSON.ARRAPPEND key path value [value ...]

func arrAppend(c *call) error {
	if err := c.parseValues(3); err != nil {
		return err
	}
	if err := c.aim(c.ctx.Arg(2), arrays); err != nil {
		return err
	}
	if c.path.Legacy() && len(c.targets) == 0 {
		return errNoPath(string(c.ctx.Arg(2)), orNot[arrays])
	}
	return insert(c, func(n int) int { return n })
}

// JSON.ARRINSERT key path index value [value ...]

func arrInsert(c *call) error {
	var index int64
	if err := c.intArgs(3, &index); err != nil {
		return err
	}
	if err := c.parseValues(4); err != nil {
		return err
	}
	if err := c.aimAtSome(c.ctx.Arg(2), arrays); err != nil {
		return err
	}
	for _, m := range c.targets {
		if n := int64(m.value.Len()); index > n || index < -n {
			return command.ReplyError("ERR index out of bounds")
		}
	}
	return insert(c, func(n int) int { return clamp(index, n, n) })
}

// JSON.ARRPOP key [FORMAT format] [path [index]]

func arrPop(c *call) error {
	write, at, err := parsePopFormat(c)
	if err != nil {
		return err
	}
	index := int64(-1)
	if at+1 < len(c.ctx.Argv) {
		if n, ok := num.ParseInt(c.ctx.Arg(at + 1)); ok {
			index = n
		} else if !c.replayed() {
			return errNotInteger
		}
	}
	if err := c.aimAtSome(c.pathArg(at), arrays); err != nil {
		return err
	}
	if err := c.reserveReplies(c.poppedSize(index)); err != nil {
		return err
	}
	return c.editEach(func(w *resp.Writer, p jsondoc.Place, array jsondoc.Value) bool {
		n := array.Len()
		if n == 0 {
			w.Null()
			return false
		}
		if at > 2 && c.ctx.Outcome.Effects.Count() == 0 { // the feed is read as RESP2, which has no FORMAT
			c.ctx.Effect(append(c.ctx.Argv[:2:2], c.ctx.Argv[at:]...)...)
		}
		i := clamp(index, n, n-1)
		write(w, array.Child(i))
		c.editor.Delete(p, i, i+1)
		return true
	})
}

// poppedSize is about the most bytes that the reply of JSON.ARRPOP can have.
func (c *call) poppedSize(index int64) (size int) {
	if c.doc.Size() <= smallDocument {
		return 0
	}
	sorted := slices.Clone(c.targets) // the order of the targets decides the reply to a legacy path
	slices.SortFunc(sorted, func(a, b *match) int { return slices.Compare(a.place, b.place) })
	for i, m := range sorted {
		if i > 0 && sorted[i-1].contains(m) { // then one pop changes what another takes
			return c.doc.Root().PrintedSize()
		}
		if n := m.value.Len(); n > 0 {
			size += m.value.Child(clamp(index, n, n-1)).PrintedSize()
		}
	}
	return size
}

// parsePopFormat also returns the number of the argument after the option.
func parsePopFormat(c *call) (write form, next int, err error) {
	a := c.ctx.Args(2)
	if !a.Option("format") {
		return writeText, 2, nil
	}
	name := string(a.Next())
	write = expansions[name]
	switch {
	case write == nil && name != "STRINGS":
		err = errReplyFormat
	case !c.w.Proto3 && !c.replayed():
		err = errFormatRESP2
	case write == nil:
		write = writeText
	case jsonpath.IsLegacy(c.pathArg(4)):
		err = command.ReplyError("Legacy paths are supported only with FORMAT STRINGS")
	}
	return write, 4, err
}

// JSON.ARRTRIM key path start stop

func arrTrim(c *call) error {
	var start, stop int64
	if err := c.intArgs(3, &start, &stop); err != nil {
		return err
	}
	if err := c.aimAtSome(c.ctx.Arg(2), arrays); err != nil {
		return err
	}
	return c.editEach(func(w *resp.Writer, p jsondoc.Place, array jsondoc.Value) bool {
		n := array.Len()
		to := min(n, clamp(stop, n, n)+1)
		from := clamp(start, n, to)
		c.editor.Delete(p, to, n)
		c.editor.Delete(p, 0, from)
		w.Int(int64(to - from))
		return to-from < n
	})
}
