package vsetcmd

import (
	"bytes"

	"sigrun/internal/command"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/vectorset"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

const (
	defaultLinkEF = 200
	minM          = 4
)

// addArgs are the arguments of VADD. Its Options are those that a new set gets, and that an existing one must have.
type addArgs struct {
	vset.Options
	vector        vector
	name          []byte
	ef            int
	attributes    []byte
	setAttributes bool
}

// parseAdd does not know yet whether the set exists. With REDUCE, the vector has InputDim components, and the set
// stores its projection to Dim.
func parseAdd(c *command.Ctx, w *workspace) (addArgs, error) {
	p := addArgs{Options: vset.Options{Quantization: vec.Q8, M: vectorset.DefaultM}, ef: defaultLinkEF}
	a := c.Args(2)

	reducedDim := 0
	if a.Option("reduce") {
		reducedDim = int(a.IntIn(1, vec.MaxUnitDim, errVector))
	}
	p.vector = w.parseVector(&a)
	p.Dim = p.vector.dim()
	if reducedDim > 0 {
		p.InputDim = p.Dim
		p.Dim = reducedDim
		if p.Dim > p.InputDim || p.Dim*p.InputDim > vset.MaxMatrix {
			a.Fail(errVector)
		}
	}

	if !a.More() {
		a.Fail(command.ErrArity(c.Spec))
	}
	p.name = a.Next()
	p.parseOptions(&a)
	return p, a.Err()
}

func (p *addArgs) parseOptions(a *command.Args) {
	for a.More() {
		switch {
		case a.Flag("cas"): // asks Redis to use a thread
		case a.Flag("noquant"):
			p.Quantization = vec.NoQuant
		case a.Flag("q8"):
			p.Quantization = vec.Q8
		case a.Flag("bin"):
			p.Quantization = vec.Binary
		case a.Option("ef"):
			p.ef = int(a.IntIn(1, maxEF, errEF))
		case a.Option("m"):
			p.M = int(a.IntIn(minM, hnsw.MaxM, "ERR invalid M"))
		case a.Option("setattr"):
			p.attributes = a.Next()
			p.setAttributes = true
		default:
			a.Fail(command.ReplyError("ERR invalid option after element"))
		}
	}
}

// encode returns the code of p's vector, if p fits the open set. The checks come in the order that gives the errors of
// Redis.
func (p *addArgs) encode(w *workspace) (vec.Code, error) {
	s := &w.set
	switch {
	case p.Quantization != s.Quantization:
		return nil, command.ReplyError("ERR asked quantization mismatch with existing vector set")
	case p.M != s.M:
		return nil, command.ReplyError("ERR asked M value mismatch with existing vector set")
	}

	if s.Projects() {
		if !p.Projects() || p.Dim != s.Dim {
			return nil, w.errDimension(p.vector)
		}
		return w.encodeProjection(p.vector)
	}
	if p.InputDim == s.Dim {
		return nil, command.ReplyError("ERR cannot add projection to existing set without projection")
	}
	return w.encode(p.vector)
}

// runAdd answers VADD key [REDUCE dim] vector element [option ...] with whether the element is new.
//
// A new set is stored under its key only at the end, when it has its element. An element that is added again without a
// change raises no event, and does not count as a write.
func runAdd(c *command.Ctx, w *workspace) error {
	p, err := parseAdd(c, w)
	if err != nil {
		return err
	}
	var m keyspace.Mutable
	exists, err := w.mutate(c, &m)
	if err != nil {
		return err
	}

	growth := p.LinkBytes() // the rest of an element is in proportion to the request
	if !exists {
		growth += p.MatrixBytes()
	}
	if !c.Budget().Keep(growth) {
		return c.Budget().Err()
	}

	s := &w.set
	if !exists {
		s.Create(c.Tx.Heap(c.Keys[0]), p.Options)
	}
	code, err := p.encode(w) // cannot fail for a new set, so the set cannot leak
	if err != nil {
		return err
	}

	oldLen := s.Len()
	id, changed := s.Put(&w.scratch, p.name, code, p.ef)
	if p.setAttributes && !bytes.Equal(p.attributes, s.Attributes(id)) {
		s.SetAttributes(id, p.attributes)
		changed = true
	}
	c.W.Bool(s.Len() > oldLen)
	if !changed {
		return nil
	}

	if exists {
		m.Changed(1)
	} else {
		c.Tx.Store(c.Keys[0], value.KindVectorSet, uint64(s.Ref()), keyspace.NoExpiry)
	}
	c.Event(command.EventModule, "vadd", c.Arg(1))
	return nil
}

// findTarget is like findElement, for a command that may change the element. It also opens m.
func (w *workspace) findTarget(c *command.Ctx, m *keyspace.Mutable) (hnsw.ID, error) {
	if found, err := w.mutate(c, m); !found {
		return 0, err
	}
	return w.set.Find(c.Arg(2)), nil
}

// runRem answers VREM key element with whether the element existed. Removing the last element deletes the key.
func runRem(c *command.Ctx, w *workspace) error {
	var m keyspace.Mutable
	id, err := w.findTarget(c, &m)
	if err != nil {
		return err
	}
	c.W.Bool(id != 0)
	if id == 0 {
		return nil
	}

	w.set.Remove(&w.scratch, id)
	m.Changed(1)
	c.Event(command.EventModule, "vrem", c.Arg(1))
	if w.set.Len() == 0 {
		m.Remove()
		c.Event(command.EventGeneric, "del", c.Arg(1))
	}
	return nil
}

// runSetAttr answers VSETATTR key element json with whether the element exists.
func runSetAttr(c *command.Ctx, w *workspace) error {
	var m keyspace.Mutable
	id, err := w.findTarget(c, &m)
	if err != nil {
		return err
	}
	c.W.Bool(id != 0)

	attributes := c.Arg(3)
	if id != 0 && !bytes.Equal(attributes, w.set.Attributes(id)) {
		w.set.SetAttributes(id, attributes)
		m.Changed(1)
		c.Event(command.EventModule, "vsetattr", c.Arg(1))
	}
	return nil
}
