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
