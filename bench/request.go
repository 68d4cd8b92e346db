package main

import (
	"math/bits"
	"slices"

	"sigrun/internal/loadgen"
	"sigrun/internal/rng"
	"sigrun/internal/testkit"
)

// A digit in a request's template is written as this byte; a run of them is one
// decimal number with leading zeros.
const digit = '#'

// A run of these is the number before it once more.
const sameDigit = '%'

// Between the commands of a template that take turns stands this word.
const andThen = ";"

// newRequest returns pipelines of n commands: args, or if these are several those
// in turns. Their numbers come from src.
func newRequest(args []string, n int, src numbers) loadgen.Source {
	var turns [][]byte
	for len(args) > 0 {
		end := slices.Index(args, andThen)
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
		digit:     func() uint64 { last = src.next(); return last },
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
