package setcmd

import (
	"cmp"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/datatype/set"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// source is one input of a union, intersection or difference.
type source struct {
	set.Set
	exists bool
}

func (s *source) size() int {
	if !s.exists {
		return 0
	}
	return s.Len()
}

// same reports whether s and o are the same stored set.
func (s *source) same(o *source) bool { return s.exists && o.exists && s.Set == o.Set }

// gather reads the sets of keys into dst.
func gather(c *command.Ctx, keys []keyspace.Key, dst []source) ([]source, error) {
	for _, k := range keys {
		s, ok, err := read(c, k)
		if err != nil {
			return nil, err
		}
		dst = append(dst, source{s, ok})
	}
	return dst, nil
}

// maxStackSets is the number of sets that can be listed without allocating.
const maxStackSets = 8

// store makes k hold s, or deletes it if s is empty, and answers with the number
// of members.
func store(c *command.Ctx, k keyspace.Key, s *set.Set, event string) {
	n := s.Len()
	if n == 0 {
		s.Free()
		storeNothing(c, k)
		return
	}
	s.Fit()
	var overwrite command.Overwrite
	overwrite.Begin(c, k)
	if c.Tx.Store(k, s.Kind, s.Word, keyspace.NoExpiry) {
		c.Event(command.EventNew, "new", k.B)
	}
	overwrite.Notify(c, k)
	c.Event(command.EventSet, event, k.B)
	c.W.Int(int64(n))
}

// storeNothing deletes k for a result without members.
func storeNothing(c *command.Ctx, k keyspace.Key) {
	if c.Tx.Delete(k) {
		c.Event(command.EventGeneric, "del", k.B)
	}
	c.W.Int(0)
}

// intersect visits what all sets have until visit returns false. It sorts them by
// size. Nothing is visited if one is absent.
func intersect(sets []source, visit func(m set.Member) bool) {
	slices.SortStableFunc(sets, func(a, b source) int { return cmp.Compare(a.size(), b.size()) })
	if !sets[0].exists {
		return
	}
	first := sets[0]
	sets = sets[:1+len(slices.DeleteFunc(sets[1:], func(s source) bool { return first.same(&s) }))]
	if len(sets) == 1 {
		sets[0].Each(visit)
		return
	}
	sets[0].Compare(&sets[1].Set, func(m set.Member, both bool) bool {
		if !both {
			return true
		}
		for i := 2; i < len(sets); i++ {
			if !sets[i].Has(m) {
				return true
			}
		}
		return visit(m)
	})
}

// runSInter answers SINTER key [key …]: the members that all sets have.
func runSInter(c *command.Ctx) error {
	var room [maxStackSets]source
	sets, err := gather(c, c.Keys, room[:0])
	if err != nil {
		return err
	}
	w, n := c.W, 0
	mark := w.Mark()
	intersect(sets, func(m set.Member) bool {
		replyMember(w, m)
		n++
		return true
	})
	w.PatchSet(mark, n)
	return nil
}

// runSInterStore answers SINTERSTORE destination key [key …]: how many members
// the destination has then.
func runSInterStore(c *command.Ctx) error {
	var room [maxStackSets]source
	sets, err := gather(c, c.Keys[1:], room[:0])
	if err != nil {
		return err
	}
	if slices.ContainsFunc(sets, func(s source) bool { return !s.exists }) {
		storeNothing(c, c.Keys[0])
		return nil
	}
	smallest := slices.MinFunc(sets, func(a, b source) int { return a.Len() - b.Len() })
	if err := c.Reserve(totalBytes([]source{smallest})); err != nil {
		return err
	}
	var result set.Set
	intersect(sets, func(m set.Member) bool {
		if result.Heap == nil {
			result = set.New(c.Tx.Heap(c.Keys[0]), min(sets[0].Kind, value.KindSetPack))
			result.Reserve(sets[0].Len())
		}
		result.AddNew(c.Settings.Limits, m)
		return true
	})
	if result.Heap == nil {
		storeNothing(c, c.Keys[0])
		return nil
	}
	result.Shrink(c.Settings.Limits)
	store(c, c.Keys[0], &result, "sinterstore")
	return nil
}
