package aggregate

import (
	"encoding/binary"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/expr"
)

// valueSets holds one reducer's set of distinct values for each group. The sets share one hash table, so a small set
// takes little memory.
type valueSets struct {
	table keyTable
	sets  uint64
}

// newSet returns the number of an empty set.
func (s *valueSets) newSet() uint64 {
	s.sets++
	return s.sets
}

// appendMemberKey appends the key of a value in a set.
func appendMemberKey(dst []byte, set uint64, v expr.Value) []byte {
	return v.AppendKey(binary.AppendUvarint(dst, set))
}

// toList gives the distinct values in the order of their first appearance.
func toList(c reducerArgs) newReducer {
	slot, p, seen := c.property(), c.p, new(valueSets)
	return func() reducer {
		var list []expr.Value
		set := seen.newSet()
		add := func(r *row) {
			for _, v := range r.items(slot) {
				p.key = appendMemberKey(p.key[:0], set, v)
				if _, isNew := seen.table.intern(p, hashed(p.key)); isNew {
					p.charge(expr.Size(v))
					list = budget.Append(p.source.Budget(), list, v.Clone())
				}
			}
		}
		result := func() expr.Value { return expr.List(list) }
		return reducer{add, result}
	}
}

// A batch of a distinctCounter ends at this many values, or once their keys take this many bytes.
const batchValues, batchBytes = 16, 1 << 10

// distinctCounter counts the values of sets. A look-up in a large table misses the cache, and its result is not needed
// before the last row. So the values are looked up in batches, whose cache misses overlap.
type distinctCounter struct {
	valueSets
	p *Pipeline

	keys    []byte // the concatenated keys of the pending values
	pending []pendingValue
}

// pendingValue is a value that has not been looked up yet.
type pendingValue struct {
	end   int      // end offset of the value's key in distinctCounter.keys
	count *float64 // counter to increment if the value is new
}

// add increments count if v is new in the set, at the latest in the next flush.
func (d *distinctCounter) add(set uint64, v expr.Value, count *float64) {
	d.keys = appendMemberKey(d.keys, set, v)
	d.pending = append(d.pending, pendingValue{len(d.keys), count})
	if len(d.pending) == batchValues || len(d.keys) >= batchBytes {
		d.flush()
	}
}

// flush looks up the pending values, and brings their counts up to date.
func (d *distinctCounter) flush() {
	var keys [batchValues]hashedKey
	start := 0
	for i, v := range d.pending {
		keys[i] = hashed(d.keys[start:v.end])
		d.table.prefetch(keys[i])
		start = v.end
	}
	for i, v := range d.pending {
		if _, isNew := d.table.intern(d.p, keys[i]); isNew {
			*v.count++
		}
	}
	d.keys, d.pending = d.keys[:0], d.pending[:0]
}

func countDistinct(c reducerArgs) newReducer {
	slot, counter := c.property(), &distinctCounter{p: c.p}
	return func() reducer {
		set, count := counter.newSet(), 0.0
		add := func(r *row) {
			if !isNull(r.values[slot]) {
				counter.add(set, r.values[slot], &count)
			}
		}
		result := func() expr.Value {
			counter.flush()
			return expr.Number(count)
		}
		return reducer{add, result}
	}
}
