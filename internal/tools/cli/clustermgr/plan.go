package clustermgr

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/base/hashslot"
)

// This file decides where slots go, and does no I/O. It computes in float32, because plans
// should match valkey-cli's to the slot.

// splitSlots cuts all slots into count runs of nearly equal length.
func splitSlots(count int) (runs []hashslot.SlotRange) {
	first := 0
	var end float32 // where the run would end if slots could be divided
	for left := count; left > 0; left-- {
		end += hashslot.Slots / float32(count)
		last := int(math.Round(float64(end - 1)))
		last = max(last, first)               // this run needs a slot
		last = min(last, hashslot.Slots-left) // leave a slot for each later run
		if left == 1 {
			last = hashslot.Slots - 1
		}
		runs = append(runs, hashslot.SlotRange{First: first, Last: last})
		first = last + 1
	}
	return runs
}

// transfer is one step of a plan. It has at least one slot.
type transfer struct {
	source, target *node
	slots          *hashslot.SlotSet
}

// planReshard takes the lowest slots of the sources, in proportion to what each has. Rounding
// may leave the plan short of count, by less than one slot for each source.
func planReshard(sources []*node, target *node, count int) (plan []transfer) {
	sources = filter(sources, func(n *node) bool { return !n.Slots.Empty() })
	slices.SortStableFunc(sources, func(a, b *node) int { return b.Slots.Len() - a.Slots.Len() })
	total := 0
	for _, n := range sources {
		total += n.Slots.Len()
	}

	left := count
	for i, n := range sources {
		owned := slices.Collect(n.Slots.All())
		part := float64(float32(count) / float32(total) * float32(len(owned)))
		if i == 0 { // the largest source rounds up, and the others down
			part = math.Ceil(part)
		}
		if take := min(int(part), left, len(owned)); take > 0 {
			plan = append(plan, transfer{n, target, setOf(owned[:take]...)})
			left -= take
		}
	}
	return plan
}

// share is a primary's part in a rebalancing.
type share struct {
	node    *node
	weight  float32 // not negative
	surplus int     // slots to give away, or to receive if negative
}

func totalWeight(shares []share) (total float32) {
	for _, s := range shares {
		total += s.weight
	}
	return total
}

// computeSurpluses sets the surpluses and sorts the shares by them. It returns the largest imbalance, in
// percent of a node's present slots. The total weight must be positive.
func computeSurpluses(shares []share) (imbalance float64) {
	perWeight := hashslot.Slots / totalWeight(shares)
	spare := 0
	for i, s := range shares {
		has := s.node.Slots.Len()
		due := int(perWeight * s.weight)
		shares[i].surplus = has - due
		spare += has - due
		if has > 0 || due > 1 {
			imbalance = max(imbalance, math.Abs(100-100*float64(due)/float64(has)))
		}
	}

	// Rounding down has left some slots over. They go to nodes that give none away, if there are any.
	takes := func(s share) bool { return s.weight > 0 && s.surplus <= 0 }
	if !slices.ContainsFunc(shares, takes) {
		takes = func(s share) bool { return s.weight > 0 }
	}

	for i := 0; spare > 0; i = (i + 1) % len(shares) {
		if takes(shares[i]) {
			shares[i].surplus--
			spare--
		}
	}
	slices.SortStableFunc(shares, func(a, b share) int { return cmp.Compare(a.surplus, b.surplus) })
	return imbalance
}

// planRebalance pairs the largest surpluses with the largest needs. It uses up what computeSurpluses has set.
func planRebalance(shares []share) (plan []transfer) {
	takers := shares
	for _, giver := range slices.Backward(shares) {
		owned := slices.Collect(giver.node.Slots.All())
		spare := owned[:max(giver.surplus, 0)]
		for len(spare) > 0 {
			taker := &takers[0]
			count := min(len(spare), -taker.surplus)
			plan = append(plan, transfer{giver.node, taker.node, setOf(spare[:count]...)})
			spare = spare[count:]
			taker.surplus += count
			if taker.surplus == 0 {
				takers = takers[1:]
			}
		}
	}
	return plan
}
