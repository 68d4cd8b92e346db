package clustermgr

import (
	"math"
	"slices"
	"strconv"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
)

func TestSplitCoversEachSlotOnce(t *testing.T) {
	for count := hashslot.Slots; count > 0; count -= 1 + count/100 {
		next := 0
		for _, run := range splitSlots(count) {
			size := run.Last - run.First + 1
			tooLong := count <= 1000 && size > hashslot.Slots/count+2
			if run.First != next || size < 1 || tooLong {
				t.Fatalf("%d primaries: got range %v, want an even share starting at slot %d", count, run, next)
			}
			next = run.Last + 1
		}
		if next != hashslot.Slots {
			t.Fatalf("%d primaries cover %d slots, want %d", count, next, hashslot.Slots)
		}
	}
}

// unevenNodes returns 2 to 20 primaries that cover all slots. Some have none.
func unevenNodes(chance *rng.Source) (nodes []*node) {
	for left, first := 2+chance.Uint64n(19), 0; left > 0; left-- {
		n, end := &node{}, min(hashslot.Slots, first+int(chance.Uint64n(3000)))
		if left == 1 {
			end = hashslot.Slots
		}
		n.Slots = slotRange(first, end-1)
		nodes, first = append(nodes, n), end
	}
	return nodes
}

func apply(t *testing.T, plan []transfer) (moved int) {
	for _, move := range plan {
		if move.slots.Empty() || move.source == move.target || !move.slots.Without(move.source.Slots).Empty() {
			t.Fatalf("impossible transfer of %s", bracketed(move.slots))
		}
		move.source.Slots = move.source.Slots.Without(move.slots)
		move.target.Slots = move.target.Slots.Union(move.slots)
		moved += move.slots.Len()
	}
	return moved
}

func TestPlansReachTheirGoals(t *testing.T) {
	for seed := range uint64(300) {
		chance := rng.New(seed)
		nodes, count := unevenNodes(chance), int(chance.Uint64n(hashslot.Slots))
		want := min(count, hashslot.Slots-nodes[0].Slots.Len())
		if moved := apply(t, planReshard(nodes[1:], nodes[0], count)); moved > want || moved < want-len(nodes) {
			t.Fatalf("seed %d: moved %d slots, want %d", seed, moved, want)
		}

		var shares []share
		for _, n := range nodes {
			shares = append(shares, share{node: n, weight: float32(chance.Uint64n(4)) / 3})
		}
		shares[0].weight++
		computeSurpluses(shares)
		apply(t, planRebalance(shares))
		for _, s := range shares {
			has, due := s.node.Slots.Len(), hashslot.Slots*s.weight/totalWeight(shares)
			if math.Abs(float64(has)-float64(due)) > float64(len(nodes)) || due == 0 && has > 0 {
				t.Fatalf("seed %d: a node has %d slots, want %v", seed, has, due)
			}
		}
	}
}

func TestShardsSpreadOverHosts(t *testing.T) {
	for hosts := 2; hosts <= 7; hosts++ {
		for size := 2; size <= min(hosts, 3); size++ {
			var nodes []*node
			for i := range hosts * size {
				nodes = append(nodes, &node{host: strconv.Itoa(i / size), port: i})
			}
			primaries, pairs := place(nodes, hosts, size-1)
			spread(pairs)
			unused := except(nodes, primaries...)
			for i, primary := range primaries {
				shard := []string{primary.host}
				for _, p := range pairs {
					if p.primary == primary && !slices.Contains(shard, p.replica.host) {
						shard, unused = append(shard, p.replica.host), except(unused, p.replica)
					}
				}
				if len(shard) != size || primary.host != strconv.Itoa(i) {
					t.Errorf("%d hosts: shard %d is on %v, want %d hosts and its primary on host %d",
						hosts, i, shard, size, i)
				}
			}
			if len(unused) > 0 {
				t.Errorf("%d hosts: nodes %v were not assigned to a shard", hosts, unused)
			}
		}
	}
}

func TestBadWeights(t *testing.T) {
	a, b := &node{}, &node{}
	a.ID, b.ID, a.Slots, b.Slots = "ab", "ac", setOf(1), setOf(2)
	for word, valid := range map[string]bool{"AB=0": true, "ac=2.5": true,
		"a=1": false, "x=1": false, "ab": false, "ab=two": false, "ab=-1": false, "ab=nan": false, "ab=inf": false} {
		if _, err := sharesOf([]*node{a, b}, Options{Weights: []string{word}}); (err == nil) != valid {
			t.Errorf("weight %s: got error %v, want valid: %v", word, err, valid)
		}
	}
}
