package jsoncmd

import (
	"bytes"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
)

// delEvent is the keyspace event of JSON.DEL and of JSON.FORGET.
const delEvent = "json.del"

// del answers JSON.DEL key [path] and JSON.FORGET key [path] with the number of deleted values. As in Redis 8, deleting
// the root's last child deletes the key.
func del(w *writer) error {
	if found, err := w.open(0); !found {
		return w.ctx.OrZero(err)
	}
	if err := w.findTargets(pathArg(w.ctx, 2), anyKind); err != nil {
		return err
	}
	w.targets.keepOutermost()

	switch {
	case len(w.targets) == 0:
	case len(w.targets[0].place) == 0: // the root
		key := w.ctx.Keys[0]
		w.ctx.Tx.Delete(key)
		w.ctx.Event(command.EventModule, delEvent, key.B)
		w.ctx.Event(command.EventGeneric, "del", key.B)
	default:
		removeTargets(&w.editor, w.targets)
		w.commit(0, delEvent)
		if isEmptyContainer(w.editor.Doc.Root()) {
			finishEmptied(w.ctx)
		}
	}
	w.out.Int(int64(len(w.targets)))
	return nil
}

// removeTargets removes values that are in document order, and of which none contains another. Removing a value moves
// its siblings, so the children of each container go together.
func removeTargets(e *jsondoc.Editor, targets targetList) {
	targets.sortDeepestFirst()
	for len(targets) > 0 {
		n := 1
		for n < len(targets) && slices.Equal(targets[n].parent(), targets[0].parent()) {
			n++
		}
		removeSiblings(e, targets[:n])
		targets = targets[n:]
	}
}

// removeSiblings removes children of one container, which are in document order.
func removeSiblings(e *jsondoc.Editor, children targetList) {
	place := children[0].parent()
	parent := e.Doc.Root().At(place)
	switch {
	case parent.Len() == len(children):
		e.Clear(place)
	case parent.Kind() == jsondoc.Array:
		removeElements(e, place, children)
	case len(children) == 1:
		e.RemoveMember(place, children[0].position())
	default:
		removeMembers(e, place, children)
	}
}

// removeElements works from the end, so that the remaining positions stay valid. It deletes adjacent elements at once.
func removeElements(e *jsondoc.Editor, array jsondoc.Place, elements targetList) {
	last := len(elements) - 1 // index of the last element in the current adjacent range
	for i, m := range slices.Backward(elements) {
		startsRange := i == 0 || elements[i-1].position()+1 < m.position()
		if startsRange {
			e.Delete(array, m.position(), elements[last].position()+1)
			last = i - 1
		}
	}
}

// removeMembers works in the order of the names, as RedisJSON does. That decides the order of the remaining members.
func removeMembers(e *jsondoc.Editor, object jsondoc.Place, members targetList) {
	parent := e.Doc.Root().At(object)
	names := make([][]byte, len(members))
	for i, m := range members {
		names[i] = bytes.Clone(parent.Name(m.position()))
	}
	slices.SortFunc(names, bytes.Compare)

	for _, name := range names {
		_, i := e.Doc.Root().At(object).Find(name)
		e.RemoveMember(object, i)
	}
}

// clearValues answers JSON.CLEAR key [path] with the number of values that were not empty or 0 already.
func clearValues(w *writer) error {
	if len(w.ctx.Argv) > 3 {
		return command.ErrArity(w.ctx.Spec)
	}
	if err := w.prepare(pathArg(w.ctx, 2), anArray|anObject|aNumber); err != nil {
		return err
	}
	w.targets.keepOutermost()

	var cleared int64
	for _, m := range w.targets {
		v := w.editor.Doc.Root().At(m.place)
		switch {
		case v.Len() > 0:
			w.editor.Clear(m.place)
			cleared++
		case aNumber.has(v) && v.Float() != 0:
			w.editor.Replace(m.place, w.parser.Int(0))
			cleared++
		}
	}
	if cleared > 0 {
		w.commit(0, w.ctx.Spec.Name)
	}
	w.out.Int(cleared)
	return nil
}
