package keyspace

import "sync/atomic"

// Generation is the life of a database until it is flushed, swapped or replaced as a whole. It tells work that spans
// many transactions that its keys are gone. Databases with high numbers share their generations with others.
//
// Generations are comparable, and need no lock. The zero value never ends.
type Generation struct {
	current *atomic.Uint64
	number  uint64
}

// Watch makes g the present generation of the database that t has selected.
func (g *Generation) Watch(t *Txn) {
	g.current = t.ks.slots.generation(t.DB())
	g.number = g.current.Load()
}

// Ended reports whether the database has gone on to another generation.
func (g *Generation) Ended() bool { return g.current != nil && g.current.Load() != g.number }

// generation returns the counter of a database's generations.
func (s *slots) generation(db int) *atomic.Uint64 { return &s.generations[db%nearDatabases] }
