package main

import (
	"math/bits"

	"sigrun/bench/pipelines"
	"sigrun/internal/base/rng"
	"sigrun/internal/tools/loadgen"
)

// newRequest returns pipelines of n commands, whose numbers come from src.
func newRequest(args []string, n int, src numbers) loadgen.Source {
	return pipelines.New(args, n, func() uint64 { return src.next() })
}

// numbers says which number comes next. It belongs to one connection.
type numbers interface{ next() uint64 }

// uniform draws from [0, n).
type uniform struct {
	chance *rng.Source
	n      uint64
}

func newUniform(seed uint64, n int64) *uniform { return &uniform{chance: rng.New(seed), n: uint64(n)} }

// random returns a source of numbers below n for each connection.
func random(n int64) func(conn int) numbers {
	return func(conn int) numbers { return newUniform(seed+uint64(conn), n) }
}

func (u *uniform) next() uint64 {
	hi, _ := bits.Mul64(u.chance.Uint64(), u.n)
	return hi
}

// counting goes through 0, 1, 2, …
type counting struct{ n uint64 }

func (c *counting) next() uint64 {
	c.n++
	return c.n - 1
}
