package clustercmd

import (
	"cmp"
	"slices"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec"
)

// metric is a per-slot statistic of CLUSTER SLOT-STATS.
type metric struct {
	name string
	of   func(slot int) int64
}

// metricsOf returns the metrics that the server has. All but the first need cluster-slot-stats-enabled.
func metricsOf(c *command.Ctx) []metric {
	all := []metric{{"key-count", func(slot int) int64 { return int64(c.Tx.HashSlots().Total(slot)) }}}
	use := exec.EngineOf(c).Stats.Slots()
	if use == nil {
		return all
	}
	return append(all,
		metric{"cpu-usec", func(slot int) int64 { return time.Duration(use[slot].Nanos.Load()).Microseconds() }},
		metric{"network-bytes-in", func(slot int) int64 { return use[slot].BytesIn.Load() }},
		metric{"network-bytes-out", func(slot int) int64 { return use[slot].BytesOut.Load() }},
	)
}

// slotStats is CLUSTER SLOT-STATS SLOTSRANGE first last | ORDERBY metric [LIMIT n] [ASC | DESC].
func slotStats(s slotKeeper, c *command.Ctx) error {
	metrics := metricsOf(c)
	own := s.View().ShardSlots()
	a := c.Args(2)
	var chosen []int
	switch {
	case len(c.Argv) == 5 && a.Flag("slotsrange"):
		chosen = inRange(&a, own)
	case a.Flag("orderby"):
		chosen = inOrder(&a, own, metrics)
	default:
		return c.ErrUsage()
	}
	if a.Err() != nil {
		return a.Err()
	}

	c.W.Array(len(chosen))
	for _, slot := range chosen {
		c.W.Array(2)
		c.W.Int(int64(slot))
		c.W.Map(len(metrics))
		for _, m := range metrics {
			c.W.BulkString(m.name)
			c.W.Int(m.of(slot))
		}
	}
	return nil
}

// inRange reads the arguments of SLOTSRANGE, and returns the slots of own that lie in this range.
func inRange(a *command.Args, own *hashslot.SlotSet) (chosen []int) {
	first := a.Slot()
	last := a.Slot()
	if first > last {
		a.Fail(errorf("Start slot number %d is greater than end slot number %d", first, last))
	}
	for slot := first; slot <= last; slot++ {
		if own.Has(slot) {
			chosen = append(chosen, slot)
		}
	}
	return chosen
}

// inOrder reads the arguments of ORDERBY, and returns the slots of own, sorted and limited accordingly.
func inOrder(a *command.Args, own *hashslot.SlotSet, metrics []metric) []int {
	by := slices.IndexFunc(metrics, func(m metric) bool { return a.Flag(m.name) })
	if by < 0 {
		a.Fail(errorf("Unrecognized sort metric for ORDERBY."))
	}
	limit, ascending := parseOrder(a)
	if a.Err() != nil {
		return nil
	}

	chosen := slices.Collect(own.All())
	values := make([]int64, hashslot.Slots)
	for _, slot := range chosen {
		values[slot] = metrics[by].of(slot)
	}
	slices.SortFunc(chosen, func(x, y int) int {
		order := cmp.Compare(values[x], values[y])
		if !ascending {
			order = -order
		}
		return cmp.Or(order, x-y) // ties are always broken by ascending slot number
	})
	return chosen[:min(limit, len(chosen))]
}

// parseOrder reads [LIMIT n] [ASC | DESC].
func parseOrder(a *command.Args) (limit int, ascending bool) {
	limit = hashslot.Slots
	limits, directions := 0, 0
	for a.More() {
		switch {
		case a.Option("limit"):
			n, ok := num.ParseInt(a.Next())
			if !ok || n < 1 || n > hashslot.Slots {
				a.Fail(errorf("Limit has to lie in between 1 and 16384 (maximum number of slots)."))
			}
			limit = int(n)
			limits++
		case a.Flag("asc"):
			ascending = true
			directions++
		case a.Flag("desc"):
			directions++
		default:
			a.Fail(command.ErrSyntax)
		}
		if limits > 1 || directions > 1 {
			a.Fail(errorf("Multiple filters of the same type are disallowed."))
		}
	}
	return limit, ascending
}
