package hllcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/hll"
	"sigrun/internal/storage/value"
)

// runPFCount answers PFCOUNT key [key …]: about how many distinct elements were
// added to all of them together.
func runPFCount(c *command.Ctx) error {
	if len(c.Keys) == 1 {
		return countOne(c)
	}
	s := takeScratch(c)
	defer s.release()
	if err := s.union(c); err != nil {
		return err
	}
	c.W.Int(int64(s.set.Count()))
	return nil
}

// countOne answers PFCOUNT for one key from its cached estimate, which it recomputes if stale.
func countOne(c *command.Ctx) error {
	k := c.Keys[0]
	o, found, err := read(c, k)
	switch {
	case err != nil:
		return err
	case !found:
		c.W.Int(0)
		return nil
	}
	n, fresh := hll.Card(o.Bytes())
	if fresh && loose(o) {
		c.W.Int(int64(n))
		return nil
	}
	m, _ := c.Tx.Mutate(k)
	b := m.Text()
	if !fresh {
		if n, err = hll.Count(b); err != nil {
			return errCorrupt
		}
		if m.MayRefresh() {
			hll.SetCard(b, n)
			m.Refreshed()
		}
	}
	c.W.Int(int64(n))
	return nil
}

// union makes s.set the union of what the command's keys hold.
func (s *scratch) union(c *command.Ctx) error {
	var room [maxStackValues]value.Object
	values, err := gather(c, room[:0])
	if s.unite(values) != nil {
		return errCorrupt
	}
	return err
}

// unite makes s.set the union of values.
func (s *scratch) unite(values []value.Object) error {
	clear(s.set[:])
	for _, o := range values {
		if err := s.set.Merge(o.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// maxStackValues is the number of values that can be listed without allocating.
const maxStackValues = 8

// gather appends the values of the command's keys to dst, up to the first that is not a
// HyperLogLog. If key misses are published, it also stops at a damaged value, because no later key
// may be looked up then.
func gather(c *command.Ctx, dst []value.Object) ([]value.Object, error) {
	for _, k := range c.Keys {
		o, found, err := read(c, k)
		switch {
		case err != nil:
			return dst, err
		case found:
			dst = append(dst, o)
			if c.Notifying() && damaged(o) {
				return dst, nil
			}
		}
	}
	return dst, nil
}

// damaged reports whether the registers of o, which is valid as far as its header
// tells, can't be read.
func damaged(o value.Object) bool {
	_, err := hll.Count(o.Bytes())
	return err != nil
}
