package clustermgr

import (
	"strconv"
	"strings"
)

func rebalance(c *cluster) error {
	shares, err := sharesOf(c.primaries(), c.options)
	switch {
	case err != nil:
		return err
	case inspect(c, nil) > 0:
		return failf("*** Please fix your cluster problems before rebalancing")
	case totalWeight(shares) == 0:
		return failf("*** At least one primary needs a weight above 0")
	}
	if threshold := c.options.Threshold; threshold <= 0 || weigh(shares) <= threshold {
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
		if c.options.Simulate {
			c.write(plain, strings.Repeat("#", t.slots.Len()))
		} else if err := (&mover{cluster: c, source: t.source, target: t.target, quiet: true}).move(t.slots); err != nil {
			return err
		}
		c.say(plain, "")
	}
	return c.settle()
}

// Weights other than 0 stay in a range where sums and quotients fit a float32.
const minWeight, maxWeight = 1e-15, 1e15

// sharesOf returns the primaries that take part, with their weights.
func sharesOf(primaries []*node, o Options) (shares []share, err error) {
	weights := map[*node]float32{}
	for _, n := range primaries {
		weights[n] = 1
	}
	for _, word := range o.Weights {
		prefix, number, _ := strings.Cut(word, "=")
		weight, err := strconv.ParseFloat(number, 32)
		valid := err == nil && (weight == 0 || weight >= minWeight && weight <= maxWeight)
		switch named := filter(primaries, func(n *node) bool { return strings.HasPrefix(n.ID, strings.ToLower(prefix)) }); {
		case !valid:
			return nil, failf("*** invalid input %s", word)
		case len(named) == 0:
			return nil, failf("*** No such primary node %s", prefix)
		case len(named) > 1:
			return nil, failf("*** Several node IDs begin with '%s'", prefix)
		default:
			weights[named[0]] = float32(weight)
		}
	}
	for _, n := range primaries {
		if o.UseEmpty || !n.Slots.Empty() {
			shares = append(shares, share{node: n, weight: weights[n]})
		}
	}
	return shares, nil
}
