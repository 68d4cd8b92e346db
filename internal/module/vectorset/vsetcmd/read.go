package vsetcmd

import (
	"cmp"

	"sigrun/internal/command"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/net/resp"
)

var quantizationNames = [...]string{vec.NoQuant: "f32", vec.Q8: "int8", vec.Binary: "bin"}

// orNull replies with null, unless there is an error.
func orNull(c *command.Ctx, err error) error {
	if err == nil {
		c.W.Null()
	}
	return err
}

// orEmpty replies with an empty array, unless there is an error.
func orEmpty(c *command.Ctx, err error) error {
	if err == nil {
		c.W.Array(0)
	}
	return err
}

// findElement opens the set and finds the element that follows the key. It returns 0 if either is missing.
func (w *workspace) findElement(c *command.Ctx) (hnsw.ID, error) {
	if found, err := w.read(c); !found {
		return 0, err
	}
	return w.set.Find(c.Arg(2)), nil
}

func (w *workspace) writeAttributes(out *resp.Writer, id hnsw.ID) {
	if text := w.set.Attributes(id); text != nil {
		out.Bulk(text)
	} else {
		out.Null()
	}
}

// runCard answers VCARD key.
func runCard(c *command.Ctx, w *workspace) error {
	if found, err := w.read(c); !found {
		return c.OrZero(err)
	}
	c.W.Int(int64(w.set.Len()))
	return nil
}

// runDim answers VDIM key with the dimension after any projection.
func runDim(c *command.Ctx, w *workspace) error {
	if found, err := w.read(c); !found {
		return cmp.Or[error](err, command.ReplyError("ERR key does not exist"))
	}
	c.W.Int(int64(w.set.Dim))
	return nil
}

// runIsMember answers VISMEMBER key element.
func runIsMember(c *command.Ctx, w *workspace) error {
	id, err := w.findElement(c)
	if err == nil {
		c.W.Bool(id != 0)
	}
	return err
}

// runGetAttr answers VGETATTR key element.
func runGetAttr(c *command.Ctx, w *workspace) error {
	id, err := w.findElement(c)
	if id == 0 {
		return orNull(c, err)
	}
	w.writeAttributes(c.W, id)
	return nil
}

// runEmb answers VEMB key element [RAW] with what quantization has left of the vector.
func runEmb(c *command.Ctx, w *workspace) error {
	for a := c.Args(3); a.More(); {
		if !a.Flag("raw") {
			return command.ReplyError("ERR invalid option")
		}
	}
	id, err := w.findElement(c)
	if id == 0 {
		return orNull(c, err)
	}

	if len(c.Argv) > 3 {
		w.writeRaw(c.W, id)
		return nil
	}
	v := w.decode(id)
	c.W.Array(v.dim())
	for i := range v.dim() {
		c.W.Double(vec.Float32.At(v, i))
	}
	return nil
}

// writeRaw writes a vector as it is stored: its quantization, its components, its length, and for Q8 its range.
func (w *workspace) writeRaw(out *resp.Writer, id hnsw.ID) {
	s := &w.set
	components, scale := s.Graph.Space.Split(s.Graph.Code(id))
	hasRange := s.Quantization == vec.Q8

	if hasRange {
		out.Array(4)
	} else {
		out.Array(3)
	}
	out.SimpleString(quantizationNames[s.Quantization])
	out.Bulk(components)
	out.Double(float64(scale.Length))
	if hasRange {
		out.Double(float64(scale.Range))
	}
}

// runLinks answers VLINKS key element [WITHSCORES] with the neighbours on each level, from the top down.
func runLinks(c *command.Ctx, w *workspace) error {
	a := c.Args(3)
	withScores := a.Flag("withscores")
	if a.More() {
		return command.ErrArity(c.Spec)
	}
	id, err := w.findElement(c)
	if id == 0 {
		return orNull(c, err)
	}

	g := &w.set.Graph
	c.W.Array(g.Level(id) + 1)
	for level := g.Level(id); level >= 0; level-- {
		links := g.Links(nil, id, level)
		if withScores {
			c.W.Map(len(links))
		} else {
			c.W.Array(len(links))
		}
		for _, to := range links {
			c.W.Bulk(w.set.Name(to))
			if withScores {
				distance := g.Space.Distance(g.Code(id), g.Code(to))
				score := 1 - dissimilarity(float32(distance)) // in float32, unlike that of VSIM
				c.W.Double(float64(score))
			}
		}
	}
	return nil
}

// runInfo answers VINFO key.
func runInfo(c *command.Ctx, w *workspace) error {
	found, err := w.read(c)
	if err != nil {
		return err
	}
	if !found {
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
		{"attributes-count", s.AttributeCount()},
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
