package jsoncmd

import (
	"cmp"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/budget"
)

// A writer finds its targets and checks them all before it changes the first. So an error
// changes nothing.

const (
	errTooDeep  = command.ReplyError("ERR recursion limit exceeded")
	errTooLarge = command.ReplyError("ERR document exceeds maximum allowed size (json.max-document-size)")
	errTooMuch  = command.ReplyError("ERR added values exceed maximum allowed size (proto-max-bulk-len)")
)

// open is read for a writer.
func (c *call) open(i int) (found bool, err error) {
	if found, err = c.ctx.Mutate(&c.record, c.ctx.Keys[i], json.Is); err != nil {
		return false, errWrongType
	}
	if found {
		c.use(i, json.Of(c.record.Object))
		c.editor.Open(c.doc)
	}
	return found, nil
}

// commit ends the edits of the open document, which is that of key number i.
func (c *call) commit(i int, event string) {
	c.record.Set(value.KindJSON, uint64(c.editor.Doc.Ref))
	c.record.Changed(1)
	c.ctx.Event(command.EventModule, event, c.ctx.Keys[i].B)
}

// aim opens the document, which must exist, and targets the matches of these kinds.
func (c *call) aim(path []byte, k kinds) error {
	if found, err := c.open(0); !found {
		return cmp.Or[error](err, errNoKey)
	}
	if err := c.find(path); err != nil {
		return err
	}
	c.target(k)
	return c.chargeEdits(1)
}

// aimAtSome is aim, but a legacy path must have a target.
func (c *call) aimAtSome(path []byte, k kinds) error {
	err := c.aim(path, k)
	if err == nil && c.path.Legacy() && len(c.targets) == 0 {
		return errNoPath(c.path.String(), orNot[k])
	}
	return err
}

func (c *call) target(k kinds) {
	c.targets = c.targets[:0]
	for i := range c.matches {
		if k.has(c.matches[i].value) {
			c.targets = append(c.targets, &c.matches[i])
		}
	}
}

// sortTargets puts the targets into document order.
func (c *call) sortTargets() {
	slices.SortStableFunc(c.targets, func(a, b *match) int { return slices.Compare(a.place, b.place) })
}

// contains reports whether other is m or lies in it.
func (m *match) contains(other *match) bool {
	return len(m.place) <= len(other.place) && slices.Equal(m.place, other.place[:len(m.place)])
}

// keepOutermost drops the targets that repeat or lie in another, and sorts the rest.
func (c *call) keepOutermost() {
	if len(c.targets) < 2 {
		return
	}
	c.sortTargets()
	kept := c.targets[:1]
	for _, m := range c.targets[1:] {
		if !kept[len(kept)-1].contains(m) {
			kept = append(kept, m)
		}
	}
	c.targets = kept
}

// deepestFirst orders the targets so that no edit inside one moves a later one.
func (c *call) deepestFirst() {
	slices.SortStableFunc(c.targets, func(a, b *match) int { return len(b.place) - len(a.place) })
}

// checkRoom refuses to put size bytes that nest depth containers at each target, if the
// document would become too large or too deep, or if the budget does not allow it.
func (c *call) checkRoom(size, depth int, replaces bool) error {
	for _, m := range c.targets {
		if depth > 0 && len(m.place)+depth > c.parser.DepthLimit() {
			return errTooDeep
		}
	}
	growth := int64(size) * int64(len(c.targets))
	repeated := growth - int64(size)
	room := c.sizeLimit() - int64(c.doc.Size())
	if replaces && (growth > room || len(c.targets) > 1) {
		for _, m := range c.targets {
			growth -= int64(m.value.Size())
		}
	}
	if err := c.chargeGrowth(size, growth); err != nil {
		return err
	}
	if repeated > c.ctx.Settings.MaxBulk && !c.replayed() {
		return errTooMuch
	}
	if growth > max(room, 0) {
		return errTooLarge
	}
	return nil
}

func (c *call) sizeLimit() int64 {
	if c.replayed() {
		return jsondoc.MaxSize * 3 / 2 // the same document may be packed less tightly here
	}
	return min(cmp.Or(c.maxSize(), jsondoc.MaxSize), jsondoc.MaxSize)
}

// reserveReplies charges for size bytes of replies to edits. They are first kept, and then copied.
func (c *call) reserveReplies(size int) error {
	buf, ok := budget.Grow(c.budget, c.replies.Buf[:0], size)
	if !ok {
		return c.budget.Err()
	}
	c.replies.Buf = buf
	return c.checkReply(size)
}

// editEach calls edit with the current value of each target, commits, and replies with what
// edit has written to w: for a legacy path, that of the last target.
func (c *call) editEach(edit func(w *resp.Writer, p jsondoc.Place, v jsondoc.Value) (changed bool)) error {
	w, changed := &c.replies, false
	w.Buf, w.Proto3 = w.Buf[:0], c.w.Proto3
	const shortReply = 8 // bytes; most are small numbers
	if err := c.reserveReplies(shortReply * len(c.matches)); err != nil {
		return err
	}
	var last *match
	if c.path.Legacy() {
		last = c.targets[len(c.targets)-1]
	}
	c.deepestFirst()
	for _, m := range c.targets {
		if changed {
			m.value = c.editor.Doc.Root().At(m.place)
		}
		start := w.Mark()
		changed = edit(w, m.place, m.value) || changed
		m.reply = w.Buf[start:]
	}
	if changed {
		c.commit(0, c.ctx.Spec.Name)
	}
	if last != nil {
		c.w.RawBytes(last.reply)
		return nil
	}
	c.w.Array(len(c.matches))
	for i := range c.matches {
		if reply := c.matches[i].reply; reply != nil {
			c.w.RawBytes(reply)
		} else {
			c.w.Null()
		}
	}
	return nil
}
