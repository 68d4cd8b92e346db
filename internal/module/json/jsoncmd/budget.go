package jsoncmd

import (
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/budget"
)

// All paths, keys and replies of a command share its budget. Each document that the command uses
// adds the work of a few passes over it, so only repetition is refused, not size.

const (
	bytesPerStep = 8   // that are printed, compared or copied
	stepsPerEdit = 100 // of one value
	// smallDocument is the size in bytes up to which any form of a document is harmless, and so
	// is charged only afterwards.
	smallDocument = 4 << 10
)

// use makes doc, which is that of key number i, the open document.
func (c *call) use(i int, doc jsondoc.Doc) {
	const widestForm = 8 // bytes of a reply for a byte of a document
	c.doc = doc
	c.longest += widestForm * int64(doc.Size())
	c.firstUse = true
	if len(c.ctx.Keys) > 1 {
		hash := c.ctx.Keys[i].Hash
		c.firstUse = !c.usedKeys[hash]
		c.usedKeys[hash] = true
	}
	if c.firstUse {
		c.budget.Allow(jsonpath.StepsPerByte * doc.Size())
	}
}

// checkReply charges for what the reply has gained, and for more bytes that are about to follow.
// It also stops a reply that repeats its documents by more than proto-max-bulk-len.
func (c *call) checkReply(more int) error {
	if int64(c.w.Mark()) > c.longest {
		return errLongReply
	}
	steps := (c.w.Mark() - c.printed) / bytesPerStep
	c.printed += steps * bytesPerStep
	if c.budget.Work(steps) {
		c.ctx.ChargeReply(more)
	}
	return c.budget.Err()
}

// copying is for a form that writes all of a value. It writes nothing once the budget is spent.
func (c *call) copying(write form) form {
	return func(w *resp.Writer, v jsondoc.Value) {
		if c.doc.Size() <= smallDocument || c.checkReply(v.PrintedSize()) == nil {
			write(w, v)
		}
	}
}

// chargeEdits charges for changing that many values at each target. The first target is free,
// because its work is in proportion to the request.
func (c *call) chargeEdits(values int) error {
	if len(c.targets) < 2 {
		return nil
	}
	steps := budget.Product(len(c.targets)-1, values, stepsPerEdit)
	if c.firstUse && steps > c.doc.Size() { // fewer do not justify the counting
		c.budget.Allow(budget.Product(c.doc.Root().Descendants(), stepsPerEdit))
	}
	c.budget.Work(steps)
	return c.budget.Err()
}

// chargeGrowth charges for putting size bytes at each target, and for the growth of the document
// that results. As in chargeEdits, the first target is free.
func (c *call) chargeGrowth(size int, growth int64) error {
	if len(c.targets) < 2 {
		return nil
	}
	// Blocks are rounded up, and large objects get an index.
	if more := int(growth) - size; more <= 0 || c.budget.Keep(more+more/4) {
		c.budget.Work(budget.Product(len(c.targets)-1, size/bytesPerStep))
	}
	return c.budget.Err()
}

// sizeAtTargets is the size in bytes that a parsed value counts for at each target.
func (c *call) sizeAtTargets(v jsondoc.Value) int {
	if len(c.targets) < 2 {
		return v.Size()
	}
	return storedSize(v)
}

// storedSize is about how many bytes a parsed value takes in a document.
func storedSize(v jsondoc.Value) int {
	const largestInline, indexEntry = 1 << 10, 9
	size := v.Size()
	if size <= largestInline || !v.Kind().IsContainer() {
		return size
	}
	for child := range v.Elements() {
		size += storedSize(child) - child.Size()
	}
	if v.Kind() == jsondoc.Object {
		size += indexEntry * v.Len()
	}
	return size
}
