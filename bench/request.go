package main

import (
	"math/bits"
	"slices"
	"strings"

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

// andThen stands between the commands of a template that take turns.
const andThen = ";"

// newRequest returns pipelines of n commands, whose numbers come from src. If args holds several commands,
// they take turns.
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

// withSuffix ends each pipeline of next with one more command.
func withSuffix(next loadgen.Source, suffix []string) loadgen.Source {
	var batch []byte
	encoded := testkit.AppendCommand(nil, suffix...)
	return func() []byte {
		batch = append(append(batch[:0], next()...), encoded...)
		return batch
	}
}

// seed makes every run draw the same keys.
const seed = 20261123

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

// untimed returns a kind of request for an open loop. Runs of '#' in the command are numbers.
func untimed(command string, src numbers) openloop.Kind {
	return openloop.Kind{Source: func() loadgen.Source { return newRequest(strings.Fields(command), 1, src) }}
}

// timed is untimed for requests whose latencies are wanted.
func timed(command string, src numbers) openloop.Kind {
	kind := untimed(command, src)
	kind.Times = openloop.NewTimes()
	return kind
}
