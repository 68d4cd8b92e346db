package jsoncmd

import (
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

const (
	errNotAtRoot   = command.ReplyError("ERR new objects must be created at the root")
	errNotStatic   = command.ReplyError("Err wrong static path")
	errNoElement   = command.ReplyError("ERR array index out of range")
	errValueFormat = command.ReplyError("ERR wrong format")
)

// assignment is one key, path and value of JSON.SET, JSON.MSET or JSON.MERGE.
type assignment struct {
	key           int
	path          []byte
	value         jsondoc.Value
	nx, xx, merge bool
}

// action is what an assignment comes to.
type action uint8

const (
	doNothing     action = iota
	storeDocument        // and leave freeing the old one to the keyspace
	replaceRoot
	changeTargets
	addMember // to the one target
)

// JSON.SET key path value [NX | XX] [FPHA type] [FORMAT format]

func set(c *call) error { return assignOne(c, &assignment{}) }

// JSON.MERGE key path value [FORMAT format]

func merge(c *call) error { return assignOne(c, &assignment{merge: true}) }

func assignOne(c *call, a *assignment) (err error) {
	if err = a.parseOptions(c); err != nil {
		return err
	}
	if a.value, err = c.parse(c.ctx.Arg(3), ""); err != nil {
		return err
	}
	a.path = c.ctx.Arg(2)
	what, err := a.plan(c)
	if err != nil || what == doNothing {
		return c.orNull(err)
	}
	a.apply(c, what)
	c.w.OK()
	return nil
}

var floatTypes = []string{"bf16", "fp16", "fp32", "fp64"}

func (a *assignment) parseOptions(c *call) error {
	for args := c.ctx.Args(4); args.More(); {
		switch free := !a.merge && !a.nx && !a.xx; {
		case free && args.Flag("nx"):
			a.nx = true
		case free && args.Flag("xx"):
			a.xx = true
		case args.Option("format"):
			if format := string(args.Next()); format != "JSON" && format != "STRING" {
				return errValueFormat
			}
		case args.Flag("format"):
			return c.errArity()
		case !a.merge && args.Option("fpha"): // allows less precision, but does not demand it
			if !slices.ContainsFunc(floatTypes, args.Flag) {
				return command.ReplyError("ERR invalid FPHA type")
			}
		default:
			return command.ErrSyntax
		}
	}
	return nil
}

// plan opens the document and finds the targets.
func (a *assignment) plan(c *call) (action, error) {
	found, err := c.open(a.key)
	if err != nil {
		return doNothing, err
	}
	return a.planOpen(c, found)
}

// planOpen is plan for the open document, or for none.
func (a *assignment) planOpen(c *call, found bool) (action, error) {
	root := isRoot(a.path)
	switch {
	case !found && a.xx || found && root && a.nx:
		return doNothing, nil
	case !found && !root:
		return doNothing, errNotAtRoot
	case !found || root && !a.merge:
		if int64(a.value.Size()) > c.sizeLimit() {
			return doNothing, errTooLarge
		}
		if found && c.doc.Packed() {
			return replaceRoot, nil
		}
		return storeDocument, nil
	}
	if err := c.find(a.path); err != nil {
		return doNothing, err
	}
	if len(c.matches) == 0 || a.nx {
		return a.planMember(c)
	}
	c.target(anyKind)
	patches := a.merge && a.value.Kind() == jsondoc.Object
	values := 1
	if patches {
		c.deepestFirst()
		values += a.value.Descendants()
	} else {
		c.keepOutermost()
	}
	if err := c.chargeEdits(values); err != nil {
		return doNothing, err
	}
	return changeTargets, c.checkRoom(c.sizeAtTargets(a.value), a.value.Depth(), !patches)
}

func isRoot(path []byte) bool { return string(path) == "$" || string(path) == "." }

// planMember is plan if there is no value to change.
func (a *assignment) planMember(c *call) (action, error) {
	parent, name, named := c.path.CutName()
	switch {
	case a.xx:
		return doNothing, nil
	case !c.path.Static():
		return doNothing, errNotStatic
	case len(c.matches) > 0:
		return doNothing, nil
	case !named:
		return doNothing, errNoElement
	}
	err := c.collect(&parent, true)
	c.target(objects)
	if len(c.targets) == 0 {
		return doNothing, err
	}
	return addMember, c.checkRoom(len(name)+a.value.Size(), 1+a.value.Depth(), false)
}

func (a *assignment) apply(c *call, what action) {
	switch k := c.ctx.Keys[a.key]; what {
	case storeDocument:
		doc := c.editor.New(c.ctx.Tx.Heap(k), a.value)
		if c.ctx.Tx.Store(k, value.KindJSON, uint64(doc.Ref), keyspace.KeepTTL) {
			c.ctx.Event(command.EventNew, "new", k.B)
		}
		c.ctx.Event(command.EventModule, c.ctx.Spec.Name, k.B)
	case replaceRoot, changeTargets, addMember:
		a.edit(c, what)
		c.commit(a.key, c.ctx.Spec.Name)
	}
}

// edit changes the open document.
func (a *assignment) edit(c *call, what action) {
	switch what {
	case replaceRoot, storeDocument:
		c.editor.Replace(nil, a.value)
	case changeTargets:
		for _, m := range c.targets {
			if a.merge {
				c.editor.Merge(m.place, a.value)
			} else {
				c.editor.Replace(m.place, a.value)
			}
		}
	case addMember:
		_, name, _ := c.path.CutName()
		c.editor.AddMember(c.targets[0].place, name, a.value)
	}
}
