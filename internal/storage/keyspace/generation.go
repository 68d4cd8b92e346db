package keyspace

import "sync/atomic"

// Generation lets work that spans many transactions detect that its database has been flushed, swapped or replaced,
// which ends the generation. Databases whose numbers are equal modulo preallocatedDBs share their generations.
//
// Generations are comparable, and need no lock. The zero value never ends.
type Generation struct {
	current *atomic.Uint64
	number  uint64
}

// Watch makes g the present generation of the database that t has selected.
func (g *Generation) Watch(t *Txn) {
	g.current = t.ks.generationOf(t.DB())
	g.number = g.current.Load()
}

// Ended reports whether the database, or one that shares its generations, has been flushed, swapped or replaced since
// Watch.
func (g *Generation) Ended() bool { return g.current != nil && g.current.Load() != g.number }

// endGenerations ends the generation of each database.
func (ks *Keyspace) endGenerations() {
	for i := range ks.dbGenerations {
		ks.dbGenerations[i].Add(1)
	}
}

// generationOf returns the counter of a database's generations.
func (ks *Keyspace) generationOf(db int) *atomic.Uint64 { return &ks.dbGenerations[db%preallocatedDBs] }
