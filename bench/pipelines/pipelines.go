// Package pipelines turns the command templates of cells into requests.
package pipelines

import (
	"slices"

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

// New returns pipelines of n commands: args, or if these are several those
// in turns. Their numbers come from next.
func New(args []string, n int, next func() uint64) loadgen.Source {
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
		digit:     func() uint64 { last = next(); return last },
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

// WithSuffix ends each pipeline of next with one more command.
func WithSuffix(next loadgen.Source, suffix []string) loadgen.Source {
	var batch []byte
	encoded := testkit.AppendCommand(nil, suffix...)
	return func() []byte {
		batch = append(append(batch[:0], next()...), encoded...)
		return batch
	}
}
