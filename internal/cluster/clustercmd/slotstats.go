package clustercmd

import (
	"cmp"
	"fmt"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/num"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/command"
)

// metric is a figure about a slot.
type metric struct {
	name string
	of   func(slot int) int64
}

func metricsOf(s *slots.Service, c *command.Ctx) []metric {
	all := []metric{{"key-count", func(slot int) int64 { return int64(c.Tx.HashSlots().Total(slot)) }}}
	if use := s.Engine.Stats.Slots(); use != nil {
		all = append(all,
			metric{"cpu-usec", func(slot int) int64 { return use[slot].Nanos.Load() / 1000 }},
			metric{"network-bytes-in", func(slot int) int64 { return use[slot].BytesIn.Load() }},
			metric{"network-bytes-out", func(slot int) int64 { return use[slot].BytesOut.Load() }})
	}
	return all
}

// slotStats is CLUSTER SLOT-STATS SLOTSRANGE first last | ORDERBY metric [LIMIT n] [ASC | DESC].
func slotStats(s *slots.Service, c *command.Ctx) error {
	a, metrics, own := c.Args(2), metricsOf(s, c), s.View().ShardSlots()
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

func inRange(a *command.Args, own *hashslot.SlotSet) (chosen []int) {
	first, last := a.Slot(), a.Slot()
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

func inOrder(a *command.Args, own *hashslot.SlotSet, metrics []metric) []int {
	by := slices.IndexFunc(metrics, func(m metric) bool { return a.Flag(m.name) })
	if by < 0 {
		a.Fail(errorf("Unrecognized sort metric for ORDERBY."))
	}
	limit, sign := int64(hashslot.Slots), -1
	for limits, orders := 0, 0; a.More(); {
		switch {
		case a.Option("limit"):
			var ok bool
			if limit, ok = num.ParseInt(a.Next()); !ok || limit < 1 || limit > hashslot.Slots {
				a.Fail(errorf("Limit has to lie in between 1 and 16384 (maximum number of slots)."))
			}
			limits++
		case a.Flag("asc"):
			sign, orders = 1, orders+1
		case a.Flag("desc"):
			orders++
		default:
			a.Fail(command.ErrSyntax)
		}
		if limits > 1 || orders > 1 {
			a.Fail(errorf("Multiple filters of the same type are disallowed."))
		}
	}
	if a.Err() != nil {
		return nil
	}
	chosen, values := slices.Collect(own.All()), make([]int64, hashslot.Slots)
	for _, slot := range chosen {
		values[slot] = metrics[by].of(slot)
	}
	slices.SortFunc(chosen, func(x, y int) int { return cmp.Or(sign*cmp.Compare(values[x], values[y]), x-y) })
	return chosen[:min(int(limit), len(chosen))]
}

func errorf(format string, args ...any) error {
	return command.ReplyError("ERR " + fmt.Sprintf(format, args...))
}
