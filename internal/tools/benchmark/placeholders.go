package benchmark

import (
	"bytes"
	"math/bits"
	"slices"
	"sync/atomic"

	"sigrun/internal/base/rng"
	"sigrun/internal/tools/loadgen"
)

const (
	dataPlaceholder = "__data__"
	tagPlaceholder  = "{tag}"
)

// numberPlaceholders are replaced by numbers. Each __rand_int__ gets a new number; each of the others has the same
// number throughout one command sequence.
var numberPlaceholders = [...]string{"__rand_int__", "__rand_1st__", "__rand_2nd__", "__rand_3rd__", "__rand_4th__",
	"__rand_5th__", "__rand_6th__", "__rand_7th__", "__rand_8th__", "__rand_9th__"}

// workload makes the batches of one test for all connections.
type workload struct {
	opts     *workOptions
	target   *target
	sequence []byte
	counters [len(numberPlaceholders)]atomic.Uint64 // for --sequential
}

// source returns the batches of one connection.
func (w *workload) source(conn int) loadgen.Source {
	random := rng.New(w.target.seeds.Uint64())
	batch := bytes.Repeat(w.sequence, w.opts.pipeline)
	template := loadgen.NewTemplate(batch)
	for sequence := range slices.Chunk(batch, len(w.sequence)) {
		if w.opts.keyspace > 0 {
			w.declareNumbers(template, sequence, random)
		}
		if tags := findAll(sequence, tagPlaceholder); len(tags) > 0 && w.target.cluster != nil {
			template.Text(tags[0], w.target.cluster.tagsOf(w.target.nodeOf(conn), random))
			repeatFirst(template, tags)
		}
	}
	return template.Next
}

// declareNumbers makes the number placeholders of one sequence fields of the template.
func (w *workload) declareNumbers(template *loadgen.Template, sequence []byte, random *rng.Source) {
	for i, name := range numberPlaceholders {
		fields := findAll(sequence, name)
		if i > 0 && len(fields) > 0 {
			template.Number(fields[0], w.numbers(i, random))
			repeatFirst(template, fields)
			continue
		}
		for _, field := range fields {
			template.Number(field, w.numbers(i, random))
		}
	}
}

// numbers returns the source of the numbers for a placeholder.
func (w *workload) numbers(placeholder int, random *rng.Source) func() uint64 {
	limit := uint64(w.opts.keyspace)
	if w.opts.sequential {
		return func() uint64 { return (w.counters[placeholder].Add(1) - 1) % limit }
	}
	return func() uint64 { return below(limit, random) }
}

// below draws a number under limit by multiplying and shifting, which needs no division (D. Lemire, "Fast random
// integer generation in an interval", 2019). Its bias is at most limit / 2^64.
func below(limit uint64, random *rng.Source) uint64 {
	n, _ := bits.Mul64(random.Uint64(), limit)
	return n
}

func pick[T any](from []T, random *rng.Source) T { return from[below(uint64(len(from)), random)] }

// repeatFirst makes all fields equal to the first.
func repeatFirst(template *loadgen.Template, fields [][]byte) {
	for _, field := range fields[1:] {
		template.Text(field, func() []byte { return fields[0] })
	}
}

// findAll returns the slices of b that hold name.
func findAll(b []byte, name string) (fields [][]byte) {
	for {
		at := bytes.Index(b, []byte(name))
		if at < 0 {
			return fields
		}
		end := at + len(name)
		fields = append(fields, b[at:end])
		b = b[end:]
	}
}
