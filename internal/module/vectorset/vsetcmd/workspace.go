package vsetcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/vectorset"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/keyspace"
)

const (
	errVector = command.ReplyError("ERR invalid vector specification")
	errEF     = command.ReplyError("ERR invalid EF")
)

const maxEF = 1_000_000

// vector holds components of type vec.Float32.
type vector []byte

const componentSize = 4

func (v vector) dim() int { return len(v) / componentSize }

// workspace holds the view of a running command's set, and the memory that the command needs.
type workspace struct {
	set     vset.Set
	scratch hnsw.Scratch

	values    vector // buffer for parseVector and decode
	projected vector
	code      vec.Buffer
}

// read opens the command's set, if it exists.
func (w *workspace) read(c *command.Ctx) (found bool, err error) {
	o, found, err := c.Read(c.Keys[0], vectorset.Is)
	if found {
		vectorset.Open(&w.set, o)
	}
	return found, err
}

// mutate is like read, for a command that may change the set. It also opens m.
func (w *workspace) mutate(c *command.Ctx, m *keyspace.Mutable) (found bool, err error) {
	found, err = c.Mutate(m, c.Keys[0], vectorset.Is)
	if found {
		vectorset.Open(&w.set, m.Object)
	}
	return found, err
}

// parseVector takes "FP32 blob" or "VALUES n x ...". The result is a view of the request or of w.values.
func (w *workspace) parseVector(a *command.Args) (v vector) {
	switch {
	case a.Option("fp32"):
		v = a.Next()
	case a.Option("values"):
		maxDim := min(a.Left()-1, vec.MaxUnitDim)
		w.values = w.values[:0]
		for range a.IntIn(1, int64(maxDim), errVector) {
			w.values = vec.Float32.Append(w.values, a.FloatOr(errVector))
		}
		v = w.values
	}

	if len(v) == 0 || len(v)%componentSize != 0 || v.dim() > vec.MaxUnitDim {
		a.Fail(errVector)
	}
	return v
}

func (w *workspace) errDimension(v vector) error {
	return command.Errorf("ERR Vector dimension mismatch - got %d but set has %d", v.dim(), w.set.Dim)
}

// encode returns the code of a vector that has the set's dimension. The code lies in w.code.
func (w *workspace) encode(v vector) (vec.Code, error) {
	if v.dim() != w.set.Dim {
		return nil, w.errDimension(v)
	}
	return w.set.Graph.Space.Encode(&w.code, v), nil
}

// encodeProjection is like encode, for a vector that the set has to project first.
func (w *workspace) encodeProjection(v vector) (vec.Code, error) {
	if v.dim() != w.set.InputDim {
		return nil, command.Errorf("ERR Input dimension mismatch for projection - got %d but projection expects %d",
			v.dim(), w.set.InputDim)
	}
	w.projected = w.set.Project(w.projected[:0], v)
	return w.encode(w.projected)
}

// decode returns what quantization has left of an element's vector, in w.values.
func (w *workspace) decode(id hnsw.ID) vector {
	g := &w.set.Graph
	w.values = g.Space.Decode(w.values[:0], g.Code(id))
	return w.values
}

// dissimilarity is 1 minus the score that clients see. It maps a cosine distance, which quantization can push a little
// outside of 0 to 2, to the range from 0 to 1.
func dissimilarity(distance float32) float32 { return min(max(distance, 0), 2) / 2 }
