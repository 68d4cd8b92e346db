package clustermgr

import "slices"

// pairing makes one node the replica of another.
type pairing struct{ replica, primary *node }

// place chooses count primaries on as many hosts as it can, and gives each some replicas. Nodes
// that are left over become further replicas, at the end of the result.
func place(nodes []*node, count, replicas int) (primaries []*node, pairs []pairing) {
	nodes = interleave(nodes)
	primaries, free := nodes[:count], nodes[count:]
	if len(free) > 0 { // or the last primary would often be left with a replica on its own host
		free = append(free[1:], free[0])
	}
	for i := 0; len(free) > 0; i++ {
		primary := primaries[i%count]
		if i < count*replicas {
			primary = primaries[i/replicas]
		}
		at := max(0, slices.IndexFunc(free, func(n *node) bool { return n.host != primary.host }))
		pairs = append(pairs, pairing{free[at], primary})
		free = slices.Delete(free, at, at+1)
	}
	return primaries, pairs
}

// interleave returns the first node of each host, then the second of each, and so on.
func interleave(nodes []*node) []*node {
	rank, next := map[*node]int{}, map[string]int{}
	for i, n := range nodes {
		if _, seen := next[n.host]; !seen {
			next[n.host] = i
		}
		rank[n] = next[n.host]
		next[n.host] += len(nodes)
	}
	return slices.SortedFunc(slices.Values(nodes), func(a, b *node) int { return rank[a] - rank[b] })
}

// besidePrimary is the crowding of a replica on its primary's host. It outweighs any number of
// replicas that only share a host with each other.
const besidePrimary = 1 << 20

// crowding is 0 if no host has two nodes of one shard.
func crowding(pairs []pairing) (cost int) {
	type seat struct {
		primary *node
		host    string
	}
	taken := map[seat]bool{}
	for _, p := range pairs {
		s := seat{p.primary, p.replica.host}
		if s.host == p.primary.host {
			cost += besidePrimary
		} else if taken[s] {
			cost++
		}
		taken[s] = true
	}
	return cost
}

// spread swaps replicas between shards while that lowers the crowding, and returns what remains.
func spread(pairs []pairing) int {
	cost := crowding(pairs)
	for before := cost + 1; cost < before; {
		before = cost
		for i := range pairs {
			for j := range i {
				a, b := &pairs[i].replica, &pairs[j].replica
				if cost == 0 || (*a).host == (*b).host {
					continue
				}
				*a, *b = *b, *a
				if swapped := crowding(pairs); swapped < cost {
					cost = swapped
				} else {
					*a, *b = *b, *a
				}
			}
		}
	}
	return cost
}
