package jsoncmd

import (
	"math"
	"slices"

	"sigrun/internal/module/json/jsondoc"
)

// JSON.MSET key path value [key path value ...]

func mset(c *call) error {
	if len(c.ctx.Argv)%3 != 1 {
		return c.errArity()
	}
	if err := checkAssignments(c); err != nil {
		return err
	}
	c.setBudget(nil)
	// If a key repeats, an assignment can make a later one impossible. That one is left
	// out, like one whose parent is missing. Replicas have other limits, so they must not try it.
	var applied [][]byte // nil while none was left out
	for i := range c.values {
		a := c.assignment(i)
		what, err := a.plan(c)
		if err == nil {
			a.apply(c, what)
		}
		if err != nil && applied == nil {
			applied = slices.Clone(c.ctx.Argv[:3*i+1])
		} else if err == nil && applied != nil {
			applied = append(applied, c.ctx.Argv[3*i+1:3*i+4]...)
		}
	}
	if applied != nil {
		c.ctx.Effect(applied...)
	}
	c.w.OK()
	return nil
}

// assignment is that of key number i, whose value has been parsed.
func (c *call) assignment(i int) assignment {
	return assignment{key: i, path: c.ctx.Arg(3*i + 2), value: c.values[i]}
}

// checkAssignments parses the values, and pays for all assignments before the first is applied.
func checkAssignments(c *call) error {
	c.values = c.values[:0]
	unforeseeable := false
	for i := range c.ctx.Keys {
		v, err := c.parse(c.ctx.Arg(3*i+3), "")
		if err != nil {
			return err
		}
		c.values = append(c.values, v)
		a := c.assignment(i)
		if _, err := a.plan(c); err != nil {
			return err
		}
		// An earlier assignment to the same key can give such a path any number of matches.
		unforeseeable = unforeseeable || !isRoot(a.path) && !c.firstUse && !c.path.Static()
	}
	if unforeseeable && !c.replayed() {
		return rehearse(c)
	}
	return nil
}

// rehearse applies the assignments to copies of the documents, to learn whether the budget
// allows them.
func rehearse(c *call) error {
	copies := map[string]jsondoc.Doc{}
	defer func() {
		for _, doc := range copies {
			doc.FreeSome(math.MaxInt)
		}
	}()
	for i, k := range c.ctx.Keys {
		a := c.assignment(i)
		doc, copied := copies[string(k.B)]
		if !copied {
			found, _ := c.open(i)
			switch {
			case !found: // so this assignment is to the root
				doc = c.editor.New(c.ctx.Tx.Heap(k), a.value)
			case c.budget.Keep(c.doc.Size()):
				doc = c.doc.Copy(c.ctx.Tx.Heap(k))
			default:
				return c.budget.Err()
			}
		}
		c.doc, c.firstUse = doc, !copied
		c.editor.Open(doc)
		if what, err := a.planOpen(c, true); err == nil {
			a.edit(c, what)
		}
		copies[string(k.B)] = c.editor.Doc
		if err := c.budget.Err(); err != nil {
			return err
		}
	}
	return nil
}
