// Package vsetcmd has the commands of vector sets, VADD to VSIM.
package vsetcmd

import (
	"fmt"
	"sync"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/ds/hnsw"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/vectorset"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/keyspace"
)

// Handlers returns the family's handlers by command name.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"vadd":        handler(runAdd),
		"vcard":       handler(runCard),
		"vdim":        handler(runDim),
		"vemb":        handler(runEmb),
		"vgetattr":    handler(runGetAttr),
		"vinfo":       handler(runInfo),
		"vismember":   handler(runIsMember),
		"vlinks":      handler(runLinks),
		"vrandmember": handler(runRandMember),
		"vrange":      handler(runRange),
		"vrem":        handler(runRem),
		"vsetattr":    handler(runSetAttr),
		"vsim":        handler(runSim),
	}
}

const (
	errVector = command.ReplyError("ERR invalid vector specification")
	errEF     = command.ReplyError("ERR invalid EF")

	maxEF = 1_000_000
)

// work is the set of a running command, and memory for it.
type work struct {
	set               vset.Set
	scratch           hnsw.Scratch
	code              vec.Buffer
	values, projected []byte
}

var works = sync.Pool{New: func() any { return new(work) }}

func handler(run func(*command.Ctx, *work) error) command.Handler {
	return func(c *command.Ctx) error {
		w := works.Get().(*work)
		defer works.Put(w)
		return run(c, w)
	}
}

// read opens the command's set, if it exists.
func (w *work) read(c *command.Ctx) (ok bool, err error) {
	o, ok, err := c.Read(c.Keys[0], vectorset.Is)
	if ok {
		vectorset.Open(&w.set, o)
	}
	return ok, err
}

// mutate is read for a command that may change the set.
func (w *work) mutate(c *command.Ctx, m *keyspace.Mutable) (ok bool, err error) {
	if ok, err = c.Mutate(m, c.Keys[0], vectorset.Is); ok {
		vectorset.Open(&w.set, m.Object)
	}
	return ok, err
}

// bounded takes an integer from low to high.
func bounded(a *command.Args, low, high int, invalid command.ReplyError) int {
	n, ok := num.ParseInt(a.Next())
	if !ok || n < int64(low) || n > int64(high) {
		a.Fail(invalid)
		return low
	}
	return int(n)
}

// vector takes "FP32 blob" or "VALUES n x…", and returns components of Float32.
func (w *work) vector(a *command.Args) (v []byte) {
	switch {
	case a.Option("fp32"):
		v = a.Next()
	case a.Option("values"):
		v = w.values[:0]
		for range bounded(a, 1, min(a.Left()-1, vec.MaxUnitDim), errVector) {
			x, ok := num.ParseFloat(a.Next())
			if !ok {
				a.Fail(errVector)
			}
			v = vec.Float32.Append(v, x)
		}
		w.values = v
	}
	if len(v) == 0 || len(v)%4 != 0 || len(v)/4 > vec.MaxUnitDim {
		a.Fail(errVector)
	}
	return v
}

func errorf(format string, a ...any) error { return command.ReplyError(fmt.Sprintf(format, a...)) }

func (w *work) errDimension(v []byte) error {
	return errorf("ERR Vector dimension mismatch - got %d but set has %d", len(v)/4, w.set.Dim)
}

// encode returns the code of a vector, or of its projection.
func (w *work) encode(v []byte, project bool) (vec.Code, error) {
	switch s := &w.set; {
	case project && len(v)/4 != s.InputDim:
		return nil, errorf("ERR Input dimension mismatch for projection - got %d but projection expects %d", len(v)/4, s.InputDim)
	case project:
		w.projected = s.Project(w.projected[:0], v)
		v = w.projected
	case len(v)/4 != s.Dim:
		return nil, w.errDimension(v)
	}
	return w.set.Graph.Space.Encode(&w.code, v), nil
}

// dissimilarity maps a distance to the range from 0 to 1. Quantization can overshoot it.
func dissimilarity(distance float32) float32 { return min(max(distance, 0), 2) / 2 }
