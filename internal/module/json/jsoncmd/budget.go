package jsoncmd

import (
	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
)

const (
	bytesPerStep = 8   // bytes printed, compared or copied per budget step
	stepsPerEdit = 100 // budget cost of changing one value

	// smallDocument is the size in bytes up to which a document cannot produce a dangerously long reply in any format.
	// Such replies are charged after they are written, which saves measuring them first.
	smallDocument = 4 << 10
)

// meter charges a command's replies and edits to its budget.
//
// All paths, keys and replies of a command share that budget. Each document that the command uses adds the work of a
// few passes over it. So a command is refused for repeating work, but never just because its document is large.
type meter struct {
	ctx    *command.Ctx
	budget *budget.Budget // nil while the command does what it has already paid for

	charged int // offset in ctx.W up to which the reply has been charged as work

	usedKeys map[uint64]bool // hashes of the keys used so far; multi-key commands only
	firstUse bool            // the command has not used the current key before
}

func (m *meter) begin(ctx *command.Ctx) {
	m.ctx = ctx
	m.charged = ctx.W.Mark()
}

// addDocument raises the work limit for the document of the current key, which has size bytes, unless the command has
// used that key before.
func (m *meter) addDocument(size int) {
	if m.firstUse {
		m.budget.Allow(jsonpath.StepsPerByte * size)
	}
}

// useKey makes key number i the current one, and sets firstUse.
func (m *meter) useKey(i int) {
	m.firstUse = true
	if len(m.ctx.Keys) > 1 {
		if m.usedKeys == nil {
			m.usedKeys = map[uint64]bool{}
		}
		hash := m.ctx.Keys[i].Hash
		m.firstUse = !m.usedKeys[hash]
		m.usedKeys[hash] = true
	}
}

// chargeReply charges for what the reply has gained since the last call, and for more bytes that are about to follow.
func (m *meter) chargeReply(more int) error {
	steps := (m.ctx.W.Mark() - m.charged) / bytesPerStep
	m.charged += steps * bytesPerStep
	if m.budget.Work(steps) {
		m.ctx.ChargeReply(more)
	}
	return m.budget.Err()
}

// chargeEdits charges for changing a number of values at each target in doc. The first target is free, because its
// work is in proportion to the request.
func (m *meter) chargeEdits(doc jsondoc.Doc, targets, values int) error {
	if targets < 2 {
		return nil
	}
	steps := budget.Product(targets-1, values, stepsPerEdit)

	// Changing each value of the document once is free. Counting the values takes a full pass, so do it only when there
	// are many edits.
	if m.firstUse && steps > doc.Size() {
		m.budget.Allow(budget.Product(doc.Root().Descendants(), stepsPerEdit))
	}
	m.budget.Work(steps)
	return m.budget.Err()
}

// chargeGrowth charges for copying size bytes to each target, and for the growth of the document that results. As in
// chargeEdits, the first target is free.
func (m *meter) chargeGrowth(targets, size int, growth int64) error {
	if targets < 2 {
		return nil
	}
	if extra := int(growth) - size; extra > 0 {
		overhead := extra / 4 // blocks are rounded up, and large objects get an index
		if !m.budget.Keep(extra + overhead) {
			return m.budget.Err()
		}
	}
	m.budget.Work(budget.Product(targets-1, size/bytesPerStep))
	return m.budget.Err()
}
