package keyspace

import (
	"cmp"
	"iter"
	"slices"
)

// dbMap maps the numbers of databases to values, in ascending order. It is a sorted list that is cut into short runs,
// so that a change moves only a few entries. The zero value is empty.
type dbMap[T any] struct {
	runs [][]dbEntry[T] // none is empty
}

type dbEntry[T any] struct {
	db    int
	value *T
}

// maxRun is the most entries in a run.
const maxRun = 128

// find returns where db is, or would be. m is not empty.
func (m *dbMap[T]) find(db int) (run, i int, found bool) {
	run, _ = slices.BinarySearchFunc(m.runs[:len(m.runs)-1], db, func(r []dbEntry[T], db int) int {
		return cmp.Compare(r[len(r)-1].db, db)
	})
	i, found = slices.BinarySearchFunc(m.runs[run], db, func(e dbEntry[T], db int) int { return cmp.Compare(e.db, db) })
	return run, i, found
}

func (m *dbMap[T]) len() (n int) {
	for _, r := range m.runs {
		n += len(r)
	}
	return n
}

// get returns the value of db, or nil.
func (m *dbMap[T]) get(db int) *T {
	if len(m.runs) == 0 {
		return nil
	}
	if run, i, found := m.find(db); found {
		return m.runs[run][i].value
	}
	return nil
}

func (m *dbMap[T]) set(db int, value *T) {
	e := dbEntry[T]{db, value}
	if len(m.runs) == 0 {
		m.runs = append(m.runs, []dbEntry[T]{e})
		return
	}
	run, i, found := m.find(db)
	if found {
		m.runs[run][i] = e
		return
	}
	r := slices.Insert(m.runs[run], i, e)
	m.runs[run] = r
	if len(r) > maxRun {
		m.runs = slices.Replace(m.runs, run, run+1, slices.Clone(r[:maxRun/2]), slices.Clone(r[maxRun/2:]))
	}
}

func (m *dbMap[T]) delete(db int) {
	if len(m.runs) == 0 {
		return
	}
	switch run, i, found := m.find(db); {
	case !found:
	case len(m.runs[run]) == 1:
		m.runs = trimmed(slices.Delete(m.runs, run, run+1))
	default:
		m.runs[run] = trimmed(slices.Delete(m.runs[run], i, i+1))
	}
}

// from yields the entries from db on. m must not change meanwhile.
func (m *dbMap[T]) from(db int) iter.Seq2[int, *T] {
	return func(yield func(int, *T) bool) {
		if len(m.runs) == 0 {
			return
		}
		run, i, _ := m.find(db)
		for ; run < len(m.runs); run, i = run+1, 0 {
			for _, e := range m.runs[run][i:] {
				if !yield(e.db, e.value) {
					return
				}
			}
		}
	}
}

// trimmed returns s, or a copy if most of its capacity is unused.
func trimmed[T any](s []T) []T {
	if len(s) < cap(s)/4 {
		return append([]T(nil), s...)
	}
	return s
}
