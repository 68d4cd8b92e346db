package definitions

import (
	"fmt"
	"maps"
)

// Move says that the indexes of one database of the source belong in one database of the target. All else on the target
// is that of other applications, including the dictionaries, which belong to no database. A nil *Move
// stands for all definitions, each in the database that it has.
type Move struct{ From, To int }

// Source returns the indexes that move, as the target will name them. Each other object becomes a gap.
func (m *Move) Source(set *Set) *Set {
	if m == nil {
		return set
	}
	moved := m.indexesOf(set, m.From)
	for name, o := range set.Objects {
		if !o.isIndexOf(m.From) {
			moved.Gaps[name] = fmt.Sprintf("%q is not copied, because it does not belong to database %d.", name, m.From)
		}
	}
	return moved
}

// Target returns the indexes that the move replaces.
func (m *Move) Target(set *Set) *Set {
	if m == nil {
		return set
	}
	return m.indexesOf(set, m.To)
}

func (m *Move) indexesOf(set *Set, db int) *Set {
	indexes := newSet()
	maps.Copy(indexes.Gaps, set.Gaps)
	for _, o := range set.Objects {
		if o.isIndexOf(db) {
			o.db = m.To
			indexes.Objects[indexName(o.db, o.schema.Name)] = o
		}
	}
	return indexes
}

func (o Object) isIndexOf(db int) bool { return o.schema != nil && o.db == db }
