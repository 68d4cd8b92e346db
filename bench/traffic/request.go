// Package traffic makes requests from templates such as "GET key:####", and sends them in a closed loop.
package traffic

import (
	"math/bits"
	"slices"
	"strings"
	"sync/atomic"

	"sigrun/bench/openloop"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/loadgen"
)

// A digit in a request's template is written as this byte; a run of them is one
// decimal number with leading zeros.
const digit = '#'

// A run of these is the number before it once more.
const sameDigit = '%'

// AndThen stands between the commands of a template that take turns.
const AndThen = ";"

// newRequest returns pipelines of n commands, whose numbers come from src. If args holds several commands,
// they take turns.
func newRequest(args []string, n int, src Numbers) loadgen.Source {
	var turns [][]byte
	for len(args) > 0 {
		end := slices.Index(args, AndThen)
		if end < 0 {
			end = len(args)
		}
		turns = append(turns, testkit.AppendCommand(nil, args[:end]...))
		args = args[min(end+1, len(args)):]
	}
	var batch []byte
	for i := range n {
		batch = append(batch, turns[i%len(turns)]...)
	}
	var last uint64
	fills := map[byte]func() uint64{
		digit:     func() uint64 { last = src.Next(); return last },
		sameDigit: func() uint64 { return last },
	}
	template := loadgen.NewTemplate(batch)
	for from, to := 0, 0; from < len(batch); from = to {
		for to < len(batch) && batch[to] == batch[from] {
			to++
		}
		if fill := fills[batch[from]]; fill != nil {
			template.Number(batch[from:to], fill)
		}
	}
	return template.Next
}

// withSuffix ends each pipeline of next with one more command.
func withSuffix(next loadgen.Source, suffix []string) loadgen.Source {
	var batch []byte
	encoded := testkit.AppendCommand(nil, suffix...)
	return func() []byte {
		batch = append(append(batch[:0], next()...), encoded...)
		return batch
	}
}

// Seed makes every run draw the same keys.
const Seed = 20261123

// Numbers says which number comes next. It belongs to one connection.
type Numbers interface{ Next() uint64 }

// Uniform draws from [0, n).
type Uniform struct {
	chance *rng.Source
	n      uint64
}

// NewUniform returns random numbers below n.
func NewUniform(seed uint64, n int64) *Uniform { return &Uniform{chance: rng.New(seed), n: uint64(n)} }

// Random returns a source of numbers below n for each connection.
func Random(n int64) func(conn int) Numbers {
	return func(conn int) Numbers { return NewUniform(Seed+uint64(conn), n) }
}

// Fresh is Random for a load that runs several times, and must draw other numbers each time.
func Fresh(n int64) func(conn int) Numbers {
	var sources atomic.Uint64
	return func(int) Numbers { return NewUniform(Seed+sources.Add(1), n) }
}

// OwnNumber returns a source that always gives the number of its connection.
func OwnNumber(conn int) Numbers { return constant(conn) }

type constant uint64

func (c constant) Next() uint64 { return uint64(c) }

// Next implements Numbers.
func (u *Uniform) Next() uint64 {
	hi, _ := bits.Mul64(u.chance.Uint64(), u.n)
	return hi
}

// Counting goes through 0, 1, 2, …
type Counting struct{ n uint64 }

// Next implements Numbers.
func (c *Counting) Next() uint64 {
	c.n++
	return c.n - 1
}

// Untimed returns a kind of request for an open loop. Runs of '#' in the command are numbers.
func Untimed(command string, src Numbers) openloop.Kind {
	return openloop.Kind{Source: func() loadgen.Source { return newRequest(strings.Fields(command), 1, src) }}
}

// Timed is untimed for requests whose latencies are wanted.
func Timed(command string, src Numbers) openloop.Kind {
	kind := Untimed(command, src)
	kind.Times = openloop.NewTimes()
	return kind
}
