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

// addArgs is VADD parsed.
type addArgs struct {
	vset.Options
	vector, name, attributes []byte
	setAttributes            bool
	ef                       int
}

func parseAdd(c *command.Ctx, w *work) (p addArgs, err error) {
	a, reduce := c.Args(2), 0
	if a.Option("reduce") {
		reduce = bounded(&a, 1, vec.MaxUnitDim, errVector)
	}
	p.vector, p.ef = w.vector(&a), 200
	p.Options = vset.Options{Quantization: vec.Q8, M: vectorset.DefaultM, Dim: len(p.vector) / 4}
	switch {
	case reduce > p.Dim || reduce*p.Dim > vset.MaxMatrix:
		a.Fail(errVector)
	case !a.More():
		a.Fail(command.ErrArity(c.Spec))
	case reduce > 0:
		p.InputDim, p.Dim = p.Dim, reduce
	}
	for p.name = a.Next(); a.More(); {
		switch {
		case a.Flag("cas"): // asks Redis to use a thread
		case a.Flag("noquant"):
			p.Quantization = vec.NoQuant
		case a.Flag("q8"):
			p.Quantization = vec.Q8
		case a.Flag("bin"):
			p.Quantization = vec.Binary
		case a.Option("ef"):
			p.ef = bounded(&a, 1, maxEF, errEF)
		case a.Option("m"):
			p.M = bounded(&a, 4, hnsw.MaxM, "ERR invalid M")
		case a.Option("setattr"):
			p.attributes, p.setAttributes = a.Next(), true
		default:
			a.Fail(command.ReplyError("ERR invalid option after element"))
		}
	}
	return p, a.Err()
}

// encode returns the code of p's vector, if p fits the set.
func (p *addArgs) encode(w *work) (vec.Code, error) {
	switch s := &w.set; {
	case p.Quantization != s.Quantization:
		return nil, command.ReplyError("ERR asked quantization mismatch with existing vector set")
	case p.M != s.M:
		return nil, command.ReplyError("ERR asked M value mismatch with existing vector set")
	case s.InputDim > 0 && (p.InputDim == 0 || p.Dim != s.Dim):
		return nil, w.errDimension(p.vector)
	case s.InputDim == 0 && p.InputDim == s.Dim:
		return nil, command.ReplyError("ERR cannot add projection to existing set without projection")
	}
	return w.encode(p.vector, w.set.InputDim > 0)
}

// runAdd answers VADD key [REDUCE dim] vector element [option…]: whether the element is new.
func runAdd(c *command.Ctx, w *work) error {
	p, err := parseAdd(c, w)
	if err != nil {
		return err
	}
	var m keyspace.Mutable
	exists, err := w.mutate(c, &m)
	if err != nil {
		return err
	}
	s := &w.set
	growth := p.LinkBytes() // the rest of an element is in proportion to the request
	if !exists {
		growth += p.MatrixBytes()
	}
	if !c.Budget().Keep(growth) {
		return c.Budget().Err()
	}
	if !exists {
		s.Create(c.Tx.Heap(c.Keys[0]), p.Options)
	}
	code, err := p.encode(w) // a new set always fits
	if err != nil {
		return err
	}
	before := s.Len()
	id, changed := s.Put(&w.scratch, p.name, code, p.ef)
	if p.setAttributes && !bytes.Equal(p.attributes, s.Attributes(id)) {
		s.SetAttributes(id, p.attributes)
		changed = true
	}
	c.W.Bool(s.Len() > before)
	switch {
	case !exists:
		c.Tx.Store(c.Keys[0], value.KindVectorSet, uint64(s.Ref()), keyspace.NoExpiry)
	case changed:
		m.Changed(1)
	default:
		return nil
	}
	c.Event(command.EventModule, "vadd", c.Arg(1))
	return nil
}

// target finds the element that a command is to change, and replies whether it exists.
func (w *work) target(c *command.Ctx, m *keyspace.Mutable) (id hnsw.ID, err error) {
	ok, err := w.mutate(c, m)
	if ok {
		id = w.set.Find(c.Arg(2))
	}
	if err == nil {
		c.W.Bool(id != 0)
	}
	return id, err
}

// runRem answers VREM key element. The key goes with its last element.
func runRem(c *command.Ctx, w *work) error {
	var m keyspace.Mutable
	id, err := w.target(c, &m)
	if id == 0 {
		return err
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

// runSetAttr answers VSETATTR key element json.
func runSetAttr(c *command.Ctx, w *work) error {
	var m keyspace.Mutable
	id, err := w.target(c, &m)
	if id != 0 && !bytes.Equal(c.Arg(3), w.set.Attributes(id)) {
		w.set.SetAttributes(id, c.Arg(3))
		m.Changed(1)
		c.Event(command.EventModule, "vsetattr", c.Arg(1))
	}
	return err
}
