package jsoncmd

import (
	"cmp"
	"errors"
	"math"

	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
)

// An assignment of JSON.MSET is a triplet of arguments: key, path and value.
const tripletSize = 3

// triplet returns the arguments of assignment number i.
func triplet(ctx *command.Ctx, i int) [][]byte { return ctx.Argv[1+tripletSize*i:][:tripletSize] }

// errNoParent ends the checks of a JSON.MSET in which an assignment would store nothing. The reply is null.
var errNoParent = errors.New("the parent of a new member is missing")

// mset answers JSON.MSET key path value [key path value ...]. It carries out all assignments, in order, or none. So it
// plans each one twice: first to check and pay for them all, and again when it applies it.
func mset(w *writer) error {
	if (len(w.ctx.Argv)-1)%tripletSize != 0 {
		return command.ErrArity(w.ctx.Spec)
	}
	err := w.checkAssignments()
	if errors.Is(err, errNoParent) {
		return w.replyNoParent()
	}
	if err != nil {
		return err
	}

	w.setBudget(nil)
	w.checked = true
	for i := range w.values {
		// Only a replayed assignment can fail now. RedisJSON has skipped it too, and has carried out the others.
		a := w.assignment(i)
		if todo, err := a.plan(w); err == nil {
			a.apply(w, todo)
		}
	}
	w.checked = false
	w.out.OK()
	return nil
}

// assignment returns assignment number i, whose value must be in w.values.
func (w *writer) assignment(i int) assignment {
	return assignment{key: i, path: triplet(w.ctx, i)[1], value: w.values[i]}
}

// checkAssignments parses the values into w.values, and plans each assignment against the unchanged documents. Where
// an earlier assignment to the same key might change the outcome, it leaves the decision to a dry run.
func (w *writer) checkAssignments() error {
	w.values = w.values[:0]
	earlier := changes{shallowest: math.MaxInt}
	needsDryRun := false
	for i := range w.ctx.Keys {
		v, err := w.parseValue(triplet(w.ctx, i)[2], withoutCode)
		if err != nil {
			return err
		}
		w.values = append(w.values, v)

		a := w.assignment(i)
		todo, err := a.plan(w)
		switch {
		case !w.meter.firstUse && !isRoot(a.path):
			if err := cmp.Or(w.setPath(a.path), w.meter.budget.Err()); err != nil {
				return err
			}
			needsDryRun = needsDryRun || err != nil || todo == doNothing || earlier.mayAffect(w, &a)
		case err != nil:
			return err
		case todo == doNothing && !w.ctx.Replayed():
			return errNoParent
		}
		earlier.add(w, &a, todo)
	}

	if needsDryRun && !w.ctx.Replayed() {
		return w.dryRun()
	}
	return nil
}

// changes sums up the assignments that have been planned. It does not tell their keys apart, which errs on the safe
// side.
type changes struct {
	shallowest int   // the depth of the highest container that is replaced
	size       int64 // bytes that are added at most
}

// add records the effects of the assignment that w has just planned.
func (c *changes) add(w *writer, a *assignment, todo action) {
	switch todo {
	case newDocument, replaceRoot:
		c.shallowest = 0
	case addMember:
		c.size += int64(len(a.path) + a.value.Size())
	case changeTargets:
		c.size += int64(a.value.Size()) * int64(len(w.targets))
		for _, m := range w.targets {
			if m.value.Kind().IsContainer() {
				c.shallowest = min(c.shallowest, len(m.place))
			}
		}
	}
}

// mayAffect reports whether a, which w has just planned, might fail after c, or have other targets. No
// assignment moves a value. So the only target of a static path stays, unless a container above it is replaced.
func (c *changes) mayAffect(w *writer, a *assignment) bool {
	added := len(a.path) + a.value.Size()
	mayGrowTooLarge := int64(w.doc.Size()+added)+c.size > w.sizeLimit()
	return !w.path.Static() || w.path.Depth() > c.shallowest || mayGrowTooLarge
}

// dryRun applies the assignments to copies of the documents, and returns the first failure.
func (w *writer) dryRun() error {
	copies := map[string]jsondoc.Doc{}
	defer func() {
		for _, doc := range copies {
			doc.FreeSome(math.MaxInt)
		}
	}()
	uses := map[string]int{}
	for _, key := range w.ctx.Keys {
		uses[string(key.B)]++
	}

	for i, key := range w.ctx.Keys {
		if uses[string(key.B)] == 1 { // checkAssignments has fully checked a key that occurs once
			continue
		}
		a := w.assignment(i)
		doc, copied := copies[string(key.B)]
		if !copied {
			var err error
			if doc, err = w.copyFor(&a); err != nil {
				return err
			}
			copies[string(key.B)] = doc
		}

		w.doc = doc
		w.meter.firstUse = !copied
		w.editor.Open(doc)
		todo, err := a.planChange(w)
		switch {
		case err != nil:
			return err
		case todo == doNothing:
			return errNoParent
		}
		a.edit(w, todo)
		copies[string(key.B)] = w.editor.Doc
	}
	return nil
}

// copyFor returns a copy of the document that a is the first to change. If a replaces the root, any document will do.
func (w *writer) copyFor(a *assignment) (jsondoc.Doc, error) {
	heap := w.ctx.Tx.Heap(w.ctx.Keys[a.key])
	if isRoot(a.path) {
		return w.editor.New(heap, w.parser.Bool(false)), nil
	}
	if found, err := w.open(a.key); !found {
		return jsondoc.Doc{}, cmp.Or[error](err, errNotAtRoot)
	}
	if b := w.meter.budget; !b.Keep(w.doc.Size()) {
		return jsondoc.Doc{}, b.Err()
	}
	return jsondoc.Doc{Heap: heap, Ref: w.doc.Copy(heap)}, nil
}
