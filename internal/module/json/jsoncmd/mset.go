package jsoncmd

import (
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
)

// An assignment of JSON.MSET is a triplet of arguments: key, path and value.
const tripletSize = 3

// triplet returns the arguments of assignment number i.
func triplet(ctx *command.Ctx, i int) [][]byte { return ctx.Argv[1+tripletSize*i:][:tripletSize] }

// mset answers JSON.MSET key path value [key path value ...]. It plans each assignment twice: first to check and pay
// for them all, and again when it applies it.
func mset(w *writer) error {
	if (len(w.ctx.Argv)-1)%tripletSize != 0 {
		return command.ErrArity(w.ctx.Spec)
	}
	if err := w.checkAssignments(); err != nil {
		return err
	}
	w.setBudget(nil)

	// If a key repeats, an assignment can make a later one impossible. That one is skipped, like one whose parent is
	// missing. It is also left out of the feed, because it might succeed under the limits of a replica.
	var effect [][]byte // nil until an assignment has been skipped
	for i := range w.values {
		a := w.assignment(i)
		todo, err := a.plan(w)
		if err != nil {
			if effect == nil {
				effect = slices.Clone(w.ctx.Argv[:1+tripletSize*i])
			}
			continue
		}
		a.apply(w, todo)
		if effect != nil {
			effect = append(effect, triplet(w.ctx, i)...)
		}
	}

	if effect != nil {
		w.ctx.Effect(effect...)
	}
	w.out.OK()
	return nil
}

// assignment returns assignment number i, whose value must be in w.values.
func (w *writer) assignment(i int) assignment {
	return assignment{key: i, path: triplet(w.ctx, i)[1], value: w.values[i]}
}

// checkAssignments parses the values into w.values, and plans each assignment against the unchanged documents.
func (w *writer) checkAssignments() error {
	w.values = w.values[:0]
	unpredictable := false
	for i := range w.ctx.Keys {
		v, err := w.parseValue(triplet(w.ctx, i)[2], withoutCode)
		if err != nil {
			return err
		}
		w.values = append(w.values, v)

		a := w.assignment(i)
		if _, err := a.plan(w); err != nil {
			return err
		}
		// An earlier assignment to the same key can give such a path any number of matches.
		if !isRoot(a.path) && !w.meter.firstUse && !w.path.Static() {
			unpredictable = true
		}
	}

	if unpredictable && !w.ctx.Replayed() {
		return w.dryRun()
	}
	return nil
}

// dryRun applies the assignments to copies of the documents, to learn whether the budget allows them.
func (w *writer) dryRun() error {
	copies := map[string]jsondoc.Doc{}
	defer func() {
		for _, doc := range copies {
			doc.FreeSome(math.MaxInt)
		}
	}()

	b := w.meter.budget
	for i, key := range w.ctx.Keys {
		a := w.assignment(i)
		doc, copied := copies[string(key.B)]
		if !copied {
			heap := w.ctx.Tx.Heap(key)
			found, _ := w.open(i) // the type has been checked
			switch {
			case !found: // so this assignment is to the root
				doc = w.editor.New(heap, a.value)
			case b.Keep(w.doc.Size()):
				doc = jsondoc.Doc{Heap: heap, Ref: w.doc.Copy(heap)}
			default:
				return b.Err()
			}
		}

		w.doc = doc
		w.meter.firstUse = !copied
		w.editor.Open(doc)
		if todo, err := a.planChange(w); err == nil {
			a.edit(w, todo)
		}
		copies[string(key.B)] = w.editor.Doc
		if err := b.Err(); err != nil {
			return err
		}
	}
	return nil
}
