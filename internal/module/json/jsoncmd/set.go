package jsoncmd

import (
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// assignment is one key, path and value of JSON.SET, JSON.MSET or JSON.MERGE. It is first planned, which can fail and
// changes nothing, and then applied.
type assignment struct {
	key    int // index into the command's keys
	path   []byte
	value  jsondoc.Value
	nx, xx bool
	merge  bool // value is a merge patch
}

// action is the plan for an assignment.
type action uint8

const (
	doNothing     action = iota
	newDocument          // store a new document under the key; the keyspace frees an old one, which may be large
	replaceRoot          // overwrite a packed document
	changeTargets        // replace or patch existing values
	addMember            // add a member to the only target
)

// set answers JSON.SET key path value [NX | XX] [FPHA type] [FORMAT format].
func set(w *writer) error {
	var a assignment
	return a.run(w)
}

// merge answers JSON.MERGE key path value [FORMAT format].
func merge(w *writer) error {
	a := assignment{merge: true}
	return a.run(w)
}

// run runs a command that is a single assignment.
func (a *assignment) run(w *writer) (err error) {
	if err := a.parseOptions(w); err != nil {
		return err
	}
	a.path = w.ctx.Arg(2)
	a.value, err = w.parseValue(w.ctx.Arg(3), withoutCode)
	if err != nil {
		return err
	}

	todo, err := a.plan(w)
	switch {
	case err != nil, todo == doNothing && (a.nx || a.xx):
		return orNull(w.ctx, err)
	case todo == doNothing:
		return w.replyNoParent()
	}
	a.apply(w, todo)
	w.out.OK()
	return nil
}

// precisions are the values of FPHA, the format to which the numbers in arrays are rounded.
var precisions = map[string]jsondoc.Precision{
	"FP16": jsondoc.FP16,
	"BF16": jsondoc.BF16,
	"FP32": jsondoc.FP32,
	"FP64": jsondoc.FP64,
}

// parseOptions reads what follows the value. JSON.SET takes at most one of NX and XX, and JSON.MERGE neither.
func (a *assignment) parseOptions(w *writer) error {
	ctx := w.ctx
	for args := ctx.Args(4); args.More(); {
		takesCondition := !a.merge && !a.nx && !a.xx
		switch {
		case takesCondition && args.Flag("nx"):
			a.nx = true
		case takesCondition && args.Flag("xx"):
			a.xx = true
		case args.Flag("format"):
			if !args.More() {
				return command.ErrArity(ctx.Spec)
			}
			if name := string(args.Next()); name != "JSON" && name != "STRING" {
				return errValueFormat
			}
		case !a.merge && args.Flag("fpha"):
			if !args.More() {
				return command.ErrArity(ctx.Spec)
			}
			precision, known := precisions[strings.ToUpper(string(args.Next()))]
			if !known {
				return errFloatType
			}
			w.parser.ArrayPrecision = precision
		default:
			return command.ErrSyntax
		}
	}
	return nil
}

func isRoot(path []byte) bool { return string(path) == "$" || string(path) == "." }

// plan opens the document, finds the targets and checks the limits.
func (a *assignment) plan(w *writer) (action, error) {
	found, err := w.open(a.key)
	switch {
	case err != nil:
		return doNothing, err
	case found:
		return a.planChange(w)
	case a.xx:
		return doNothing, nil
	case !isRoot(a.path):
		return doNothing, errNotAtRoot
	}
	return newDocument, a.checkWholeSize(w)
}

// checkWholeSize checks the size of a value that becomes a whole document.
func (a *assignment) checkWholeSize(w *writer) error {
	if int64(a.value.Size()) > w.sizeLimit() {
		return errTooLarge
	}
	return nil
}

// planChange finds the targets in the open document, checks the limits, and returns the action to take.
func (a *assignment) planChange(w *writer) (action, error) {
	// Setting the root needs no search for targets.
	if isRoot(a.path) && !a.merge {
		switch {
		case a.nx:
			return doNothing, nil
		case w.doc.Packed():
			return replaceRoot, a.checkWholeSize(w)
		}
		return newDocument, a.checkWholeSize(w)
	}

	if err := w.findTargets(a.path, anyKind); err != nil {
		return doNothing, err
	}
	if len(w.targets) == 0 || a.nx {
		return a.planMember(w)
	}

	// A patch that is an object changes its targets in place. Any other value replaces them, with all that is inside.
	patches := a.merge && a.value.Kind() == jsondoc.Object
	editsPerTarget := 1
	if patches {
		w.targets.sortDeepestFirst()
		editsPerTarget += a.value.Descendants()
	} else {
		w.targets.keepOutermost()
	}
	if err := w.meter.chargeEdits(w.doc, len(w.targets), editsPerTarget); err != nil {
		return doNothing, err
	}
	added := addedValue{size: w.targets.sizeAtEach(a.value), depth: a.value.Depth(), replaces: !patches}
	return changeTargets, w.checkLimits(added)
}

// planMember plans an assignment that changes no existing value. It can then only add a member to an existing object.
func (a *assignment) planMember(w *writer) (action, error) {
	parent, name, endsInName := w.path.CutName()
	switch {
	case a.xx:
		return doNothing, nil
	case !w.path.Static():
		return doNothing, errNotStatic
	case len(w.targets) > 0: // NX has found the value
		return doNothing, nil
	case !endsInName:
		return doNothing, errNoElement
	}

	if err := w.collect(&parent, anObject); err != nil || len(w.targets) == 0 {
		return doNothing, err
	}
	added := addedValue{size: len(name) + a.value.Size(), depth: 1 + a.value.Depth()}
	return addMember, w.checkLimits(added)
}

// apply carries out a plan.
func (a *assignment) apply(w *writer, todo action) {
	switch todo {
	case newDocument:
		storeDocument(w.ctx, &w.editor, w.ctx.Keys[a.key], a.value)
	case replaceRoot, changeTargets, addMember:
		a.edit(w, todo)
		w.commit(a.key, w.ctx.Spec.Name)
	}
}

// edit carries out a plan on the editor's document, and leaves the keyspace alone.
func (a *assignment) edit(w *writer, todo action) {
	switch todo {
	case replaceRoot, newDocument:
		w.editor.Replace(nil, a.value)
	case changeTargets:
		for _, m := range w.targets {
			if a.merge {
				w.editor.Merge(m.place, a.value)
			} else {
				w.editor.Replace(m.place, a.value)
			}
		}
	case addMember:
		_, name, _ := w.path.CutName()
		w.editor.AddMember(w.targets[0].place, name, a.value)
	}
}

// storeDocument stores v as a new document under key, and raises the events. An expiry time stays.
func storeDocument(ctx *command.Ctx, e *jsondoc.Editor, key keyspace.Key, v jsondoc.Value) {
	doc := e.New(ctx.Tx.Heap(key), v)
	created := ctx.Tx.Store(key, value.KindJSON, uint64(doc.Ref), keyspace.KeepTTL)
	if created {
		ctx.Event(command.EventNew, "new", key.B)
	}
	ctx.Event(command.EventModule, ctx.Spec.Name, key.B)
}
