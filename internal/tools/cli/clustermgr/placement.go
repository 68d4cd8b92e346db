package clustermgr

import "slices"

// pairing makes one node the replica of another.
type pairing struct{ replica, primary *node }

// place chooses count primaries on as many hosts as it can, and gives each some replicas. Nodes
// that are left over become further replicas, at the end of the result.
func place(nodes []*node, count, replicas int) (primaries []*node, pairs []pairing) {
	nodes = interleave(nodes)
	primaries, free := nodes[:count], nodes[count:]
	if len(free) > 0 { // rotate, or the last primary would often be left with a replica on its own host
		free = append(free[1:], free[0])
	}

	for i := 0; len(free) > 0; i++ {
		primary := primaries[i%count] // extra replicas are assigned round-robin
		if i < count*replicas {
			primary = primaries[i/replicas]
		}
		onOtherHost := slices.IndexFunc(free, func(n *node) bool { return n.host != primary.host })
		chosen := max(onOtherHost, 0)
		pairs = append(pairs, pairing{free[chosen], primary})
		free = slices.Delete(free, chosen, chosen+1)
	}
	return primaries, pairs
}

// interleave returns the first node of each host, then the second of each, and so on.
func interleave(nodes []*node) []*node {
	rank := map[*node]int{}
	next := map[string]int{} // the rank of each host's next node
	for i, n := range nodes {
		if _, seen := next[n.host]; !seen {
			next[n.host] = i
		}
		rank[n] = next[n.host]
		next[n.host] += len(nodes)
	}
	return slices.SortedFunc(slices.Values(nodes), func(a, b *node) int { return rank[a] - rank[b] })
}

// sameHostCost is the cost of a replica on its primary's host. It outweighs any number of replicas that only share a
// host with each other.
const sameHostCost = 1 << 20

// affinityCost measures how many nodes of a shard would fail together. It is 0 if no host has two nodes of one shard.
func affinityCost(pairs []pairing) (cost int) {
	type seat struct {
		primary *node
		host    string
	}
	taken := map[seat]bool{}
	for _, p := range pairs {
		s := seat{p.primary, p.replica.host}
		if s.host == p.primary.host {
			cost += sameHostCost
		} else if taken[s] {
			cost++
		}
		taken[s] = true
	}
	return cost
}

// spread swaps replicas between shards while that lowers the affinityCost, and returns the cost that remains. It is a
// hill climb, so it may stop at a local minimum.
func spread(pairs []pairing) int {
	swap := func(i, j int) { pairs[i].replica, pairs[j].replica = pairs[j].replica, pairs[i].replica }
	cost := affinityCost(pairs)
	for improved := true; improved; {
		improved = false
		for i := range pairs {
			for j := range i {
				if cost == 0 || pairs[i].replica.host == pairs[j].replica.host {
					continue
				}
				swap(i, j)
				if newCost := affinityCost(pairs); newCost < cost {
					cost = newCost
					improved = true
				} else {
					swap(i, j)
				}
			}
		}
	}
	return cost
}
