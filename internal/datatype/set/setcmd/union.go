package setcmd

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/datatype/set"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// withScratch calls build with an empty set for members of sets, and then reply with the result. The set has the form
// in which members are found fastest. The handler must return the error at once; see Ctx.WithScratch.
func withScratch(c *command.Ctx, sets []source, build func(s set.Set) set.Set, reply func(s set.Set)) error {
	kind := value.KindSetInts
	if slices.ContainsFunc(sets, func(s source) bool { return s.exists && s.Kind != kind }) {
		kind = value.KindSet
	}
	return c.WithScratchHeap(totalBytes(sets), func(h *offheap.Heap) {
		s := set.New(h, kind)
		s.Reserve(largest(sets))
		s = build(s)
		reply(s)
		s.Free()
	})
}

// totalBytes estimates the memory of a set with the members of all sets, if they have none in common.
func totalBytes(sets []source) (bytes int) {
	const memberOverhead = 16 // bytes per member in a table, beyond Set.TextSize
	for i := range sets {
		if sets[i].exists {
			bytes += sets[i].TextSize() + sets[i].Len()*memberOverhead
		}
	}
	return bytes
}

// withUnion calls reply with the members of all sets, or of enough sets to reach limit. See withScratch.
func withUnion(c *command.Ctx, sets []source, limit int, reply func(all set.Set)) error {
	return withScratch(c, sets, func(all set.Set) set.Set {
		for i := 0; i < len(sets) && all.Len() < limit; i++ {
			unite(c.Settings.Limits, sets[i:i+1], &all)
		}
		return all
	}, reply)
}

// withDifference calls reply with the members of the first set that no other has. See withScratch.
func withDifference(c *command.Ctx, sets []source, reply func(rest set.Set)) error {
	return withScratch(c, sets[:1], func(rest set.Set) set.Set {
		subtractAll(c.Settings.Limits, sets, &rest)
		return rest
	}, reply)
}

// largest is the size of the largest set.
func largest(sets []source) (n int) {
	for i := range sets {
		n = max(n, sets[i].size())
	}
	return n
}

// runSUnion answers SUNION key [key …]: the members that some set has.
func runSUnion(c *command.Ctx) error {
	var room [maxStackSets]source
	sets, err := gather(c, c.Keys, room[:0])
	if err != nil {
		return err
	}
	return withUnion(c, sets, math.MaxInt, func(all set.Set) { replyAll(c, &all) })
}

// runSUnionStore answers SUNIONSTORE destination key [key …]: how many members the
// destination has then.
func runSUnionStore(c *command.Ctx) error {
	var room [maxStackSets]source
	sets, err := gather(c, c.Keys[1:], room[:0])
	if err != nil {
		return err
	}
	if err := c.Reserve(totalBytes(sets)); err != nil {
		return err
	}
	all := set.New(c.Tx.Heap(c.Keys[0]), value.KindSetInts)
	unite(c.Settings.Limits, sets, &all)
	store(c, c.Keys[0], &all, "sunionstore")
	return nil
}

func unite(l *value.Limits, sets []source, into *set.Set) {
	for i := range sets {
		if sets[i].exists {
			into.AddAll(l, &sets[i].Set)
		}
	}
}

// runSDiff answers SDIFF key [key …]: the members of the first set that no other
// has.
func runSDiff(c *command.Ctx) error {
	var room [maxStackSets]source
	sets, err := gather(c, c.Keys, room[:0])
	if err != nil {
		return err
	}
	switch planDiff(sets) {
	case diffNothing:
		c.W.Set(0)
	case diffEach:
		w, n := c.W, 0
		mark := w.Mark()
		subtractEach(sets, func(m set.Member) bool {
			replyMember(w, m)
			n++
			return true
		})
		w.PatchSet(mark, n)
	case diffAll:
		return withDifference(c, sets, func(rest set.Set) { replyAll(c, &rest) })
	}
	return nil
}

// runSDiffStore answers SDIFFSTORE destination key [key …]: how many members the
// destination has then.
func runSDiffStore(c *command.Ctx) error {
	var room [maxStackSets]source
	sets, err := gather(c, c.Keys[1:], room[:0])
	if err != nil {
		return err
	}
	if err := c.Reserve(totalBytes(sets[:1])); err != nil {
		return err
	}
	rest, l := set.New(c.Tx.Heap(c.Keys[0]), value.KindSetInts), c.Settings.Limits
	if sets[0].exists && sets[0].Kind == value.KindSetInts {
		rest.Reserve(sets[0].Len())
	}
	switch planDiff(sets) {
	case diffEach:
		subtractEach(sets, func(m set.Member) bool {
			rest.AddNew(l, m)
			return true
		})
	case diffAll:
		subtractAll(l, sets, &rest)
	}
	store(c, c.Keys[0], &rest, "sdiffstore")
	return nil
}

// diffPlan is an algorithm for a set difference.
type diffPlan uint8

const (
	diffNothing diffPlan = iota // the result is known to be empty
	diffEach                    // look up each member of the first set in the others
	diffAll                     // copy the first set and remove the others' members
)

// planDiff chooses the algorithm that visits fewer members. The choice matches Valkey's, because it affects the
// encoding of a stored result.
func planDiff(sets []source) diffPlan {
	first := &sets[0]
	if !first.exists || slices.ContainsFunc(sets[1:], func(s source) bool { return first.same(&s) }) {
		return diffNothing
	}
	each, all := 0, 0
	for i := range sets {
		if sets[i].exists {
			each += first.Len()
			all += sets[i].Len()
		}
	}
	if each/2 <= all { // halved because a lookup often ends before the last set
		return diffEach
	}
	return diffAll
}

// subtractEach visits the members of the first set that none of the others has,
// until visit returns false. It sorts the others, the largest first.
func subtractEach(sets []source, visit func(m set.Member) bool) {
	first, others := &sets[0], sets[1:]
	slices.SortStableFunc(others, func(a, b source) int { return cmp.Compare(b.size(), a.size()) })
	for len(others) > 0 && !others[len(others)-1].exists {
		others = others[:len(others)-1]
	}
	if len(others) == 0 {
		first.Each(visit)
		return
	}
	first.Compare(&others[0].Set, func(m set.Member, both bool) bool {
		for i := 1; i < len(others) && !both; i++ {
			both = others[i].Has(m)
		}
		return both || visit(m)
	})
}

// subtractAll fills an empty set with the members of sets[0] that none of the other sets has.
func subtractAll(l *value.Limits, sets []source, into *set.Set) {
	unite(l, sets[:1], into)
	for i := range sets[1:] {
		other := &sets[1+i]
		if !other.exists {
			continue
		}
		other.Each(func(m set.Member) bool {
			into.Remove(m)
			return into.Len() > 0
		})
	}
}
