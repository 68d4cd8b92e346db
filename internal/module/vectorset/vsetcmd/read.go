package vsetcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/net/resp"
)

var quantizationNames = [...]string{vec.NoQuant: "f32", vec.Q8: "int8", vec.Binary: "bin"}

func orNull(c *command.Ctx, err error) error {
	if err == nil {
		c.W.Null()
	}
	return err
}

func orEmpty(c *command.Ctx, err error) error {
	if err == nil {
		c.W.Array(0)
	}
	return err
}

// element finds the element that follows the key, or returns 0.
func (w *work) element(c *command.Ctx) (hnsw.ID, error) {
	if ok, err := w.read(c); !ok {
		return 0, err
	}
	return w.set.Find(c.Arg(2)), nil
}

func (w *work) decode(id hnsw.ID) []byte {
	w.values = w.set.Graph.Space.Decode(w.values[:0], w.set.Graph.Code(id))
	return w.values
}

func (w *work) replyAttributes(out *resp.Writer, id hnsw.ID) {
	if text := w.set.Attributes(id); text != nil {
		out.Bulk(text)
	} else {
		out.Null()
	}
}

// runCard answers VCARD key.
func runCard(c *command.Ctx, w *work) error {
	if ok, err := w.read(c); !ok {
		return c.OrZero(err)
	}
	c.W.Int(int64(w.set.Len()))
	return nil
}

// runDim answers VDIM key: the dimension after any projection.
func runDim(c *command.Ctx, w *work) error {
	ok, err := w.read(c)
	if ok {
		c.W.Int(int64(w.set.Dim))
	} else if err == nil {
		err = command.ReplyError("ERR key does not exist")
	}
	return err
}

// runIsMember answers VISMEMBER key element.
func runIsMember(c *command.Ctx, w *work) error {
	id, err := w.element(c)
	if err == nil {
		c.W.Bool(id != 0)
	}
	return err
}

// runGetAttr answers VGETATTR key element.
func runGetAttr(c *command.Ctx, w *work) error {
	id, err := w.element(c)
	if id == 0 {
		return orNull(c, err)
	}
	w.replyAttributes(c.W, id)
	return nil
}

// runEmb answers VEMB key element [RAW]: what is left of the vector, or how it is stored.
func runEmb(c *command.Ctx, w *work) error {
	for a := c.Args(3); a.More(); {
		if !a.Flag("raw") {
			return command.ReplyError("ERR invalid option")
		}
	}
	id, err := w.element(c)
	if id == 0 {
		return orNull(c, err)
	}
	s := &w.set
	if len(c.Argv) == 3 {
		v := w.decode(id)
		c.W.Array(s.Dim)
		for i := range s.Dim {
			c.W.Double(vec.Float32.At(v, i))
		}
		return nil
	}
	raw, scale := s.Graph.Space.Split(s.Graph.Code(id))
	factors := []float32{scale.Length, scale.Range}
	if s.Quantization != vec.Q8 {
		factors = factors[:1]
	}
	c.W.Array(2 + len(factors))
	c.W.SimpleString(quantizationNames[s.Quantization])
	c.W.Bulk(raw)
	for _, f := range factors {
		c.W.Double(float64(f))
	}
	return nil
}

// runLinks answers VLINKS key element [WITHSCORES]: its neighbours, from the top level down.
func runLinks(c *command.Ctx, w *work) error {
	a := c.Args(3)
	scores := a.Flag("withscores")
	if a.More() {
		return command.ErrArity(c.Spec)
	}
	id, err := w.element(c)
	if id == 0 {
		return orNull(c, err)
	}
	g := &w.set.Graph
	c.W.Array(g.Level(id) + 1)
	for level := g.Level(id); level >= 0; level-- {
		links := g.Links(nil, id, level)
		if scores {
			c.W.Map(len(links))
		} else {
			c.W.Array(len(links))
		}
		for _, to := range links {
			c.W.Bulk(w.set.Name(to))
			if scores {
				c.W.Double(float64(1 - dissimilarity(float32(g.Space.Distance(g.Code(id), g.Code(to))))))
			}
		}
	}
	return nil
}

// runInfo answers VINFO key.
func runInfo(c *command.Ctx, w *work) error {
	if ok, err := w.read(c); err != nil {
		return err
	} else if !ok {
		c.W.NullArray()
		return nil
	}
	s := &w.set
	numbers := []struct {
		name  string
		value int
	}{
		{"hnsw-m", s.M},
		{"vector-dim", s.Dim},
		{"projection-input-dim", s.InputDim},
		{"size", s.Len()},
		{"max-level", s.Graph.Level(s.Graph.Entry())},
		{"attributes-count", s.Attributed()},
		{"vset-uid", int(s.Ref())},
		{"hnsw-max-node-uid", int(s.Graph.Added())},
	}
	c.W.Map(1 + len(numbers))
	c.W.SimpleString("quant-type")
	c.W.SimpleString(quantizationNames[s.Quantization])
	for _, n := range numbers {
		c.W.SimpleString(n.name)
		c.W.Int(int64(n.value))
	}
	return nil
}
