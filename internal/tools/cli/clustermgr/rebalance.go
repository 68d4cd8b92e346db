package clustermgr

import (
	"strconv"
	"strings"
)

// rebalance gives each primary slots in proportion to its weight.
//
// It does nothing unless the imbalance is above the threshold. But then it evens out all primaries, and not only those
// that are beyond it.
func rebalance(c *cluster) error {
	shares, err := sharesOf(c.primaries(), c.options)
	if err != nil {
		return err
	}
	if inspect(c, nil) > 0 {
		return failf("*** Please fix your cluster problems before rebalancing")
	}
	if totalWeight(shares) == 0 {
		return failf("*** At least one primary needs a weight above 0")
	}
	imbalance := computeSurpluses(shares)
	if threshold := c.options.Threshold; threshold <= 0 || imbalance <= threshold {
		c.say(warning, "*** No rebalancing needed! All nodes are within the %.2f%% threshold.", threshold)
		return nil
	}

	c.say(step, ">>> Rebalancing across %d nodes. Total weight = %.2f", len(shares), totalWeight(shares))
	if c.options.Verbose {
		for _, s := range shares {
			c.say(plain, "%s balance is %d slots", s.node, s.surplus)
		}
	}
	for _, t := range planRebalance(shares) {
		c.say(plain, "Moving %d slots from %s to %s", t.slots.Len(), t.source, t.target)
		m := mover{cluster: c, source: t.source, target: t.target, quiet: true}
		if c.options.Simulate {
			c.write(plain, strings.Repeat("#", t.slots.Len()))
		} else if err := m.move(t.slots); err != nil {
			return err
		}
		c.say(plain, "")
	}
	return c.awaitGossip()
}

// Weights other than 0 stay in a range where sums and quotients fit a float32.
const minWeight, maxWeight = 1e-15, 1e15

// sharesOf returns the primaries that take part, with their weights, which are 1 by default. A primary without slots
// takes part only if the options say so.
func sharesOf(primaries []*node, o Options) (shares []share, err error) {
	weights := map[*node]float32{}
	for _, n := range primaries {
		weights[n] = 1
	}
	for _, word := range o.Weights {
		n, weight, err := parseWeight(word, primaries)
		if err != nil {
			return nil, err
		}
		weights[n] = weight
	}

	for _, n := range primaries {
		if o.UseEmpty || !n.Slots.Empty() {
			shares = append(shares, share{node: n, weight: weights[n]})
		}
	}
	return shares, nil
}

// parseWeight reads ID=weight, where a prefix of the ID will do if only one primary has it.
func parseWeight(word string, primaries []*node) (*node, float32, error) {
	prefix, number, _ := strings.Cut(word, "=")
	weight, err := strconv.ParseFloat(number, 32)
	inRange := weight == 0 || (weight >= minWeight && weight <= maxWeight)
	if err != nil || !inRange {
		return nil, 0, failf("*** invalid input %s", word)
	}

	named := filter(primaries, func(n *node) bool { return strings.HasPrefix(n.ID, strings.ToLower(prefix)) })
	switch len(named) {
	case 0:
		return nil, 0, failf("*** No such primary node %s", prefix)
	case 1:
		return named[0], float32(weight), nil
	}
	return nil, 0, failf("*** Several node IDs begin with '%s'", prefix)
}
