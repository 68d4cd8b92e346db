package shards

import (
	"cmp"
	"slices"
)

// Placing slots is bin packing, so the planner uses the usual heuristics (Johnson, "Fast algorithms for bin packing",
// 1974): large slots go first, by worst fit or else by best fit. Small slots follow in the order of their numbers, by
// next fit, which keeps their ranges contiguous. All functions in this file are pure.

// layout is the planner's input. It names a shard by its index in bins.
type layout struct {
	bins  []bin
	slots []sizedSlot // sorted by slot number
}

// bin is a shard, as far as the planner cares.
type bin struct {
	id ID
	Limit
	draining bool
}

type sizedSlot struct {
	number      int
	bytes       int64
	owner, goal int // current and planned shard, as indexes into bins; goal is never draining
}

// loads returns the bytes that each shard has now.
func (l layout) loads() []int64 {
	loads := make([]int64, len(l.bins))
	for _, s := range l.slots {
		loads[s.owner] += s.bytes
	}
	return loads
}

func (l layout) totalAndLargest() (total, largest int64) {
	for _, s := range l.slots {
		total, largest = total+s.bytes, max(largest, s.bytes)
	}
	return total, largest
}

// transfers returns the slots that have yet to move, as one list for each pair of a source and a target.
func (l layout) transfers() [][]sizedSlot {
	lists := make([][]sizedSlot, len(l.bins)*len(l.bins))
	for _, s := range l.slots {
		if s.owner != s.goal {
			pair := s.owner*len(l.bins) + s.goal
			lists[pair] = append(lists[pair], s)
		}
	}
	return slices.DeleteFunc(lists, func(list []sizedSlot) bool { return list == nil })
}

// fitting returns the longest prefix of a transfer for which its target has room, and the bytes of that prefix.
func (l layout) fitting(transfer []sizedSlot, loads []int64) (prefix []sizedSlot, bytes int64) {
	for i, s := range transfer {
		if !l.bins[s.goal].Takes(loads[s.goal], bytes+s.bytes) {
			return transfer[:i], bytes
		}
		bytes += s.bytes
	}
	return transfer, bytes
}

// shortages returns by how many bytes each shard is too small for the slots that are to move there. It simulates the
// moves, because two full shards cannot exchange slots even if the result would fit.
func (l layout) shortages() []int64 {
	loads, transfers := l.loads(), l.transfers()
	for progress := true; progress; {
		progress = false
		for i, transfer := range transfers {
			if moved, bytes := l.fitting(transfer, loads); len(moved) > 0 {
				loads[moved[0].owner] -= bytes
				loads[moved[0].goal] += bytes
				transfers[i], progress = transfer[len(moved):], true
			}
		}
	}
	shortages := make([]int64, len(l.bins))
	for _, s := range slices.Concat(transfers...) {
		loads[s.goal] += s.bytes
		shortages[s.goal] = loads[s.goal] - l.bins[s.goal].Capacity
	}
	return shortages
}

// excess adds up the shortages of the shards that would refuse keys, and of those that would evict some.
func (l layout) excess() (refused, evicted int64) {
	for i, bytes := range l.shortages() {
		if l.bins[i].Evicts {
			evicted += bytes
		} else {
			refused += bytes
		}
	}
	return refused, evicted
}

func (l layout) fits() bool { return slices.Max(l.shortages()) == 0 }

// strategy is one way to pack the slots.
type strategy struct {
	displaces bool // a large slot may push small ones out of its new shard
	bestFit   bool // a large slot moves only if it must, and then to the fullest shard that has room
}

// strategies lists the packing strategies in the order they are tried. The first moves the least data and leaves the
// most headroom.
var strategies = []strategy{{}, {displaces: true}, {bestFit: true}, {displaces: true, bestFit: true}}

// balanced returns the layout with rebalanced slot assignments. A slot keeps its planned shard unless that shard would
// get clearly more than its share of the bytes. If no strategy makes the data fit, the result is the attempt that comes
// closest.
func (l layout) balanced() layout {
	var attempts []layout
	for _, how := range strategies {
		attempt := l.pack(how)
		if attempt.fits() {
			return attempt
		}
		attempts = append(attempts, attempt)
	}
	return slices.MinFunc(append(attempts, l), func(a, b layout) int {
		refusedA, evictedA := a.excess()
		refusedB, evictedB := b.excess()
		return cmp.Or(cmp.Compare(refusedA, refusedB), cmp.Compare(evictedA, evictedB))
	})
}

const (
	// A slot is large if it has more than 1/largeDivisor of an average shard's bytes.
	largeDivisor = 64
	// A shard may exceed its fair share of the bytes by 1/slackDivisor of the capacity beyond that share.
	slackDivisor = 8
	// minNominalCapacity is the least capacity assumed for a shard without a limit, in bytes. It keeps a few megabytes
	// of imbalance from fragmenting the slot ranges.
	minNominalCapacity = 512 << 20
)

// capacities returns each shard's capacity in bytes. Shards without a limit get a nominal capacity, such that all the
// data would fill them at most halfway.
func (l layout) capacities() []int64 {
	total, largest := l.totalAndLargest()
	capacities := make([]int64, len(l.bins))
	var unlimited []int
	for i, b := range l.bins {
		switch {
		case b.draining:
		case b.Capacity == 0:
			unlimited = append(unlimited, i)
		default:
			capacities[i] = b.Capacity
		}
	}
	for _, i := range unlimited {
		capacities[i] = max(2*total/int64(len(unlimited)), 2*largest, minNominalCapacity)
	}
	return capacities
}

// quotas returns the most bytes that each shard should get: a share in proportion to its capacity, and some slack.
func (l layout) quotas(capacities []int64) []int64 {
	total, largest := l.totalAndLargest()
	var offered float64
	for _, capacity := range capacities {
		offered += float64(capacity)
	}
	fillOfLargest := min(float64(largest)/float64(slices.Max(capacities)), 1) // no plan can split the largest slot
	fill := max(float64(total)/offered, fillOfLargest)
	slack := max(1-fill, fill-1) / float64(max(slackDivisor, len(l.bins))) // caches can be more than full

	quotas := make([]int64, len(l.bins))
	for i, capacity := range capacities {
		quotas[i] = int64((fill + slack) * float64(capacity))
		if !l.bins[i].Evicts {
			quotas[i] = min(quotas[i], capacity)
		}
	}
	return quotas
}

// packing is the state of one strategy's attempt. Its slices have an element for each shard.
type packing struct {
	strategy
	bins                       []bin
	capacities, quotas, placed []int64 // in bytes
	// closed marks the shards that have rejected a small slot. Even smaller slots might fit, but would fragment the
	// slot ranges.
	closed     []bool
	largeBytes int64 // a slot with more bytes is large
}

func (l layout) pack(how strategy) layout {
	total, _ := l.totalAndLargest()
	capacities, count := l.capacities(), len(l.bins)
	p := packing{
		strategy: how, bins: l.bins, capacities: capacities, quotas: l.quotas(capacities),
		placed: make([]int64, count), closed: make([]bool, count), largeBytes: total / int64(count*largeDivisor),
	}
	l.slots = slices.Clone(l.slots)
	var large, small []*sizedSlot
	for i := range l.slots {
		if s := &l.slots[i]; p.isLarge(s) {
			large = append(large, s)
		} else {
			small = append(small, s)
		}
	}
	slices.SortStableFunc(large, func(a, b *sizedSlot) int { return cmp.Compare(b.bytes, a.bytes) })

	large = p.keep(large)
	if how.displaces {
		p.placeLarge(large)
		small = p.keep(small)
	} else {
		small = p.keep(small)
		p.placeLarge(large)
	}
	p.placeSmall(small)
	return l
}

func (p *packing) isLarge(s *sizedSlot) bool { return s.bytes > p.largeBytes }

// keep places the slots that stay where they are, and returns the others.
func (p *packing) keep(slots []*sizedSlot) (others []*sizedSlot) {
	for _, s := range slots {
		switch {
		case p.bestFit && p.isLarge(s) && !p.bins[s.owner].draining:
			p.put(s, s.owner)
		case s.goal != s.owner || !p.offer(s, s.owner):
			others = append(others, s)
		}
	}
	return others
}

func (p *packing) placeLarge(slots []*sizedSlot) {
	for _, s := range slots {
		switch {
		case p.bestFit:
			p.put(s, p.tightest(s))
		case !p.offer(s, s.goal, s.owner):
			p.put(s, p.roomiest(p.capacities))
		}
	}
}

func (p *packing) placeSmall(slots []*sizedSlot) {
	overflow := p.roomiest(p.quotas)
	for _, s := range slots {
		if p.offer(s, s.goal, s.owner, overflow) {
			continue
		}
		overflow = p.roomiest(p.quotas)
		if !p.offer(s, overflow) {
			p.put(s, p.roomiest(p.capacities))
		}
	}
}

// offer gives a slot to the first of some shards whose quota allows that, and reports whether there was one.
func (p *packing) offer(s *sizedSlot, shards ...int) bool {
	for _, i := range shards {
		accepts := !p.bins[i].draining && p.placed[i]+s.bytes <= p.quotas[i]
		if accepts && !p.closed[i] {
			p.put(s, i)
			return true
		}
		p.closed[i] = p.closed[i] || !p.isLarge(s)
	}
	return false
}

func (p *packing) put(s *sizedSlot, shard int) {
	s.goal = shard
	p.placed[shard] += s.bytes
}

// roomiest returns the non-draining shard that is furthest below its limit.
func (p *packing) roomiest(limits []int64) int {
	best := 0 // the coordinator never drains
	for i, b := range p.bins {
		if !b.draining && limits[i]-p.placed[i] > limits[best]-p.placed[best] {
			best = i
		}
	}
	return best
}

// tightest returns the shard with the least room that is enough for a slot, or else the one with the most room.
func (p *packing) tightest(s *sizedSlot) int {
	best := p.roomiest(p.capacities)
	for i, capacity := range p.capacities {
		if room := capacity - p.placed[i]; s.bytes <= room && room < p.capacities[best]-p.placed[best] {
			best = i
		}
	}
	return best
}
