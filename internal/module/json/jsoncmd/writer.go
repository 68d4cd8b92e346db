package jsoncmd

import (
	"cmp"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// writer runs a command that changes documents. Such a command has four stages:
//
//  1. It opens the document and collects the matches of its path. Those of the right kinds are its targets.
//  2. It checks the limits and charges the budget, for all targets.
//  3. It edits the targets.
//  4. It commits the document to the keyspace, and replies.
//
// Only the first two stages can fail, so an error changes nothing.
type writer struct {
	call
	setting func(config.ID) int64
	checked bool // JSON.MSET has checked the sizes, and must not fail any more

	doc     jsondoc.Doc      // the current document
	record  keyspace.Mutable // keyspace record of the current document
	editor  jsondoc.Editor
	matches matchList
	wanted  kindSet // the kinds of matches that become targets
	targets targetList
	values  []jsondoc.Value // the parsed arguments of a command that takes several values
	replies resp.Writer     // one reply per target, in the order of the edits
}

func (w *writer) hasSmallBuffers() bool {
	return cap(w.matches.all)+cap(w.values) <= maxKeptValues && cap(w.replies.Buf) <= maxKeptBytes
}

// open makes key number i the current one. If it has no document, there is no current document.
func (w *writer) open(i int) (found bool, err error) {
	w.meter.useKey(i)
	w.doc = jsondoc.Doc{} // the previous document may have been freed
	found, err = w.ctx.Mutate(&w.record, w.ctx.Keys[i], json.Is)
	if err != nil {
		return false, errWrongType
	}
	if !found {
		return false, nil
	}
	w.doc = json.Of(w.record.Object)
	w.meter.addDocument(w.doc.Size())
	w.editor.Open(w.doc)
	return true, nil
}

// findTargets collects the matches of path in the current document. Those of the wanted kinds become the targets.
func (w *writer) findTargets(path []byte, wanted kindSet) error {
	if err := w.setPath(path); err != nil {
		return err
	}
	return w.collect(&w.path, wanted)
}

// collect finds the matches of a parsed path in the current document. Matches of the wanted kinds become the targets.
func (w *writer) collect(path *jsonpath.Path, wanted kindSet) error {
	err := w.matches.collect(&w.finder, path, w.doc.Root())
	// A server propagates only writes that have changed something. So if a replayed one has no match here, it may come
	// from a server that selects more than RFC 9535 does.
	if err == nil && len(w.matches.all) == 0 && w.ctx.Replayed() {
		w.finder.OldRules = true
		err = w.matches.collect(&w.finder, path, w.doc.Root())
		w.finder.OldRules = false
	}
	w.wanted = wanted
	w.targets = w.matches.ofKinds(wanted, w.targets)
	return err
}

// prepare opens the command's document, which must exist. It finds the targets, and charges for one edit at each.
func (w *writer) prepare(path []byte, wanted kindSet) error {
	if found, err := w.open(0); !found {
		return cmp.Or[error](err, errNoKey)
	}
	if err := w.findTargets(path, wanted); err != nil {
		return err
	}
	return w.meter.chargeEdits(w.doc, len(w.targets), 1)
}

// prepareStrictly is like prepare, but it is an error if a legacy path has no target.
func (w *writer) prepareStrictly(path []byte, wanted kindSet) error {
	if err := w.prepare(path, wanted); err != nil {
		return err
	}
	if w.path.Legacy() && len(w.targets) == 0 {
		return errNoMatch(w.path.String(), wanted)
	}
	return nil
}

// addedValue describes what a command puts at each of its targets.
type addedValue struct {
	size     int  // in bytes
	depth    int  // containers that are nested below the place of the target
	replaces bool // the old value of the target goes away
}

// checkLimits fails if the document would become too deep or too large, or if the budget does not allow its growth.
func (w *writer) checkLimits(added addedValue) error {
	for _, m := range w.targets {
		if added.depth > 0 && len(m.place)+added.depth > w.parser.DepthLimit() {
			return errTooDeep
		}
	}

	growth := int64(added.size) * int64(len(w.targets))
	beyondRequest := growth - int64(added.size)
	room := w.sizeLimit() - int64(w.doc.Size())
	// Measuring an old value takes a pass over it, so a single target that fits anyway is not measured.
	if added.replaces && (growth > room || len(w.targets) > 1) {
		for _, m := range w.targets {
			growth -= int64(m.value.Size())
		}
	}

	if b := w.meter.budget; growth > 0 && !b.KeepPiece(int64(w.doc.Size())+growth) {
		return b.Err()
	}
	if err := w.meter.chargeGrowth(len(w.targets), added.size, growth); err != nil {
		return err
	}
	if beyondRequest > w.ctx.Settings.MaxBulk && !w.ctx.Replayed() {
		return errTooMuch
	}
	if growth > max(room, 0) { // a document above the limit may still shrink
		return errTooLarge
	}
	return nil
}

// sizeLimit is the size in bytes that a document may grow to.
func (w *writer) sizeLimit() int64 {
	if w.ctx.Replayed() || w.checked {
		return jsondoc.MaxSize * 3 / 2 // the same document may be packed less tightly here than on the primary
	}
	configured := cmp.Or(w.setting(settingMaxDocumentSize), jsondoc.MaxSize)
	return min(configured, jsondoc.MaxSize)
}

// reserveReplies charges for size bytes of replies about targets. They count twice: in w.replies, and in the output.
func (w *writer) reserveReplies(size int) error {
	buf, ok := budget.Grow(w.meter.budget, w.replies.Buf[:0], size)
	if !ok {
		return w.meter.budget.Err()
	}
	w.replies.Buf = buf
	return w.meter.chargeReply(size)
}

// editFunc changes the target at p, whose current value is v, and writes one reply to out.
type editFunc func(out *resp.Writer, p jsondoc.Place, v jsondoc.Value) (changed bool)

// editEach edits all targets, commits and replies. A legacy path must have a target, and gets a single reply.
func (w *writer) editEach(edit editFunc) error {
	const usualReply = 8 // bytes; most replies are small numbers
	if err := w.reserveReplies(usualReply * len(w.matches.all)); err != nil {
		return err
	}
	w.replies.Proto3 = w.out.Proto3

	var only *match // the single target whose reply a legacy path returns
	if w.path.Legacy() {
		only = w.legacyTarget()
	}

	w.targets.sortDeepestFirst()
	changed := false
	for _, m := range w.targets {
		if changed { // the view from the search is no longer valid
			m.value = w.editor.Doc.Root().At(m.place)
		}
		start := w.replies.Mark()
		if edit(&w.replies, m.place, m.value) {
			changed = true
		}
		m.reply = w.replies.Buf[start:]
	}
	if changed {
		w.commit(0, w.ctx.Spec.Name)
	}

	if only != nil {
		w.out.RawBytes(only.reply)
	} else {
		w.matches.writeReplies(w.out)
	}
	return nil
}

// legacyTarget returns the last target, unless the client expects valkey-json.
func (w *writer) legacyTarget() *match {
	if len(w.targets) > 1 && w.forValkey() {
		return w.valkeyLegacyTarget()
	}
	return w.targets[len(w.targets)-1]
}

// commit ends the edits of the current document, which is that of key number i, and raises a keyspace event.
func (w *writer) commit(i int, event string) {
	w.record.Set(value.KindJSON, uint64(w.editor.Doc.Ref))
	w.record.Changed(1)
	w.ctx.Event(command.EventModule, event, w.ctx.Keys[i].B)
}
