package hashcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
)

// replyMore bounds how many more bytes a field and its value take in a reply than in a table, if each is under 100
// bytes.
const replyMore = 10

// runHGetAll answers HGETALL key: all fields and their values, as a map.
func runHGetAll(c *command.Ctx) error {
	h, ok, err := read(c, c.Keys[0])
	switch {
	case err != nil:
		return err
	case !ok:
		c.W.Map(0)
		return nil
	}
	w := c.W
	if lp := h.Listpack(); lp != nil {
		n := listpack.Len(lp)
		w.Map(n / 2)
		w.Listpack(lp, listpack.First(lp), n)
		return nil
	}
	visit := func(field, v hash.Value) bool {
		reply(w, field)
		reply(w, v)
		return true
	}
	if !h.Timed() {
		if n := h.TextSize(); n > 0 { // saves copies of long replies
			w.Grow(n + h.Len()*replyMore)
		}
		w.Map(h.Len())
		h.Each(visit)
		return nil
	}
	mark, n := w.Mark(), 0
	h.Each(func(field, v hash.Value) bool {
		n++
		return visit(field, v)
	})
	w.PatchMap(mark, n)
	return nil
}

// runHKeys answers HKEYS key: all fields.
func runHKeys(c *command.Ctx) error { return list(c, false) }

// runHVals answers HVALS key: all values.
func runHVals(c *command.Ctx) error { return list(c, true) }

// list answers with an array of all fields, or of all values.
func list(c *command.Ctx, values bool) error {
	h, ok, err := read(c, c.Keys[0])
	switch {
	case err != nil:
		return err
	case !ok:
		c.W.Array(0)
		return nil
	}
	mark, n := c.W.Mark(), 0
	if !h.Timed() {
		c.W.Array(h.Len()) // writing the length first avoids moving the elements later
	}
	if lp := h.Listpack(); lp != nil {
		listPacked(c.W, lp, values)
		return nil
	}
	h.Each(func(field, v hash.Value) bool {
		if values {
			reply(c.W, v)
		} else {
			reply(c.W, field)
		}
		n++
		return true
	})
	if h.Timed() {
		c.W.PatchArray(mark, n)
	}
	return nil
}

// listPacked appends all fields of a listpack, or all values.
func listPacked(w *resp.Writer, lp []byte, values bool) {
	for p := listpack.First(lp); p != listpack.End; {
		if values {
			p, _ = w.Listpack(lp, listpack.Next(lp, p), 1)
		} else {
			p, _ = w.Listpack(lp, p, 1)
			p = listpack.Next(lp, p)
		}
	}
}
