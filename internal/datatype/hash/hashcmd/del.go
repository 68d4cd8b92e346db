package hashcmd

import (
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/datatype/hash"
)

// runHDel answers HDEL key field [field …]: how many fields were there.
func runHDel(c *command.Ctx) error {
	var t target
	ok, err := t.open(c)
	if err != nil {
		return err
	}
	var room [16][]byte
	gone := room[:0]
	if ok {
		gone = t.hash.RemoveAll(slices.Grow(gone, min(len(c.Argv)-2, t.hash.Len())), c.Argv[2:])
	}
	t.removed(gone, c.Argv[2:])
	c.W.Int(int64(len(gone)))
	return nil
}

// removed finishes a deletion: it stores the hash, records the effect and sends the events. named lists the fields in
// the command, and gone those that were deleted.
func (t *target) removed(gone, named [][]byte) {
	if len(gone) == 0 {
		return
	}
	t.done(len(gone))
	if t.anyDead(named) || t.c.Spec.Name == "hgetdel" && t.c.Replicated() {
		t.propagateFields(gone, wordHDel, t.key.B)
	}
	t.event("hdel", gone)
	t.dropIfEmpty()
}

// runHGetDel answers HGETDEL key FIELDS n field [field …]: the values of the
// fields, which are deleted.
func runHGetDel(c *command.Ctx) error {
	fields, err := onlyFields(c)
	if err != nil {
		return err
	}
	var t target
	ok, err := t.open(c)
	if err != nil {
		return err
	}
	if ok && !valuesFit(c, &t.hash, fields) {
		return nil
	}
	c.W.Array(len(fields))
	var room [16][]byte
	gone := room[:0]
	for _, f := range fields {
		replyField(c, &t.hash, ok, f)
		if ok && t.hash.Remove(f) {
			gone = append(gone, f)
		}
	}
	t.removed(gone, fields)
	return nil
}

// valuesFit reports whether a reply has room for the values of fields. It cannot be written before the changes, because
// a field may be named twice.
func valuesFit(c *command.Ctx, h *hash.Hash, fields [][]byte) bool {
	size := 0
	for _, f := range fields {
		if v, ok := h.Get(f); ok && !v.IsInt {
			size += len(v.Bytes())
		}
	}
	return c.ReplyFirst(func() { c.W.Grow(size) })
}
