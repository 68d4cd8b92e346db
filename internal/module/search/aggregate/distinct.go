package aggregate

import (
	"encoding/binary"

	"sigrun/internal/module/search/expr"
	"sigrun/internal/sys/budget"
)

// valueSets are the distinct values of one reducer in each group. They share a table, so a small one takes little.
type valueSets struct {
	table keyTable
	sets  uint64
}

// newSet returns the number of an empty set.
func (s *valueSets) newSet() uint64 {
	s.sets++
	return s.sets
}

// memberKey returns the key of a value in a set. It overwrites buf.
func memberKey(buf []byte, set uint64, v expr.Value) hashedKey {
	return hashed(v.AppendKey(binary.AppendUvarint(buf[:0], set)))
}

// toList gives the distinct values in the order of their first appearance.
func toList(c reducerArgs) newReducer {
	slot, p, seen := c.property(), c.p, new(valueSets)
	return func() reducer {
		var list []expr.Value
		set := seen.newSet()
		add := func(r *row) {
			for _, v := range r.items(slot) {
				key := memberKey(p.key, set, v)
				p.key = key.bytes
				if _, isNew := seen.table.intern(p, key); isNew {
					p.charge(expr.Size(v))
					list = budget.Append(p.source.Budget(), list, v.Clone())
				}
			}
		}
		result := func() expr.Value { return expr.List(list) }
		return reducer{add, result}
	}
}

// distinctCounter counts the values of sets. A look-up in a large table misses the cache, and nobody waits for its
// result. So each value is prefetched, and looked up only when the next one comes.
type distinctCounter struct {
	valueSets
	p *Pipeline

	pending hashedKey
	count   *float64 // of the set of pending; nil if there is none
	spare   []byte
}

// add increases count sooner or later, if v is new in the set.
func (d *distinctCounter) add(set uint64, v expr.Value, count *float64) {
	key := memberKey(d.spare, set, v)
	d.table.prefetch(key)
	d.flush()
	d.spare, d.pending, d.count = d.pending.bytes, key, count
}

// flush makes all counts right.
func (d *distinctCounter) flush() {
	if d.count == nil {
		return
	}
	if _, isNew := d.table.intern(d.p, d.pending); isNew {
		*d.count++
	}
	d.count = nil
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
