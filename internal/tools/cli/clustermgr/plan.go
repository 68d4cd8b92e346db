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
	var end float32
	for first := 0; len(runs) < count; {
		end += hashslot.Slots / float32(count)
		left := count - len(runs)
		last := min(max(int(math.Round(float64(end-1))), first), hashslot.Slots-left)
		if left == 1 {
			last = hashslot.Slots - 1
		}
		runs, first = append(runs, hashslot.SlotRange{First: first, Last: last}), last+1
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
	total, left := 0, count
	for _, n := range sources {
		total += n.Slots.Len()
	}
	for i, n := range sources {
		owned := slices.Collect(n.Slots.All())
		part := float64(float32(count) / float32(total) * float32(len(owned)))
		if i == 0 {
			part = math.Ceil(part)
		}
		if take := min(int(part), left, len(owned)); take > 0 {
			plan, left = append(plan, transfer{n, target, setOf(owned[:take]...)}), left-take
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

// weigh sets the surpluses and sorts the shares by them. It returns the largest imbalance, in
// percent of a node's present slots. The total weight must be positive.
func weigh(shares []share) (imbalance float64) {
	perWeight, spare := hashslot.Slots/totalWeight(shares), 0
	for i, s := range shares {
		has, due := s.node.Slots.Len(), int(perWeight*s.weight)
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

// planRebalance pairs the largest surpluses with the largest needs. It uses up the weighed shares.
func planRebalance(shares []share) (plan []transfer) {
	needy := shares
	for _, giver := range slices.Backward(shares) {
		spare := slices.Collect(giver.node.Slots.All())[:max(giver.surplus, 0)]
		for len(spare) > 0 {
			count := min(len(spare), -needy[0].surplus)
			plan, spare = append(plan, transfer{giver.node, needy[0].node, setOf(spare[:count]...)}), spare[count:]
			needy[0].surplus += count
			if needy[0].surplus == 0 {
				needy = needy[1:]
			}
		}
	}
	return plan
}
