package tscmd

import (
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

const errDelExpired = tsErr + "When a series has compactions, " +
	"deleting samples or compaction buckets beyond the series retention period is not possible"

// runDel answers TS.DEL key from to with the number of samples deleted.
func runDel(c *command.Ctx) error {
	a := c.Args(2)
	times := takeSpan(&a)
	if err := a.Err(); err != nil {
		return err
	}
	if _, err := lockIfLinked(c); err != nil {
		return err
	}
	var m keyspace.Mutable
	s, err := mutate(c, &m, c.Keys[0])
	if err != nil {
		return err
	}

	// A bucket that begins before the retention cannot be computed again.
	for _, l := range liveLinks(c, s) {
		if start, _ := l.Around(times.from); start < s.Floor() {
			return errDelExpired
		}
	}
	rules := cascade{c: c, origin: s.Ref}
	newest, _ := s.Last()
	if !rules.charge(s, times.from) || !rules.charge(s, min(times.to, newest.Time)) {
		return c.Budget().Err()
	}

	m.Open(c.Tx, s.key) // an expired destination may have been deleted, which invalidates m
	n := rules.delete(&m, s, times.from, times.to)
	c.W.Int(int64(n))
	if n > 0 {
		c.Event(command.EventModule, "ts.del", s.key.B)
	}
	return nil
}
