package zsetcmd

import (
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/zset"
	"sigrun/internal/sys/offheap"
)

// fewMembers is the largest result that is built in an array rather than in a sorted set.
const fewMembers = 48

// outcome accumulates the result of a set operation: in an array if it is sure to be small, and otherwise in a sorted
// set. Members in the array point into the source sets.
type outcome struct {
	heap  *offheap.Heap
	small bool
	n     int
	list  [fewMembers]zset.Element
	text  []byte // text of the integer members; never reallocated
	large zset.Set
}

// begin prepares o for a result with between least and most members, allocated from heap.
func (o *outcome) begin(heap *offheap.Heap, least, most int) {
	o.heap, o.small = heap, most <= fewMembers
	if !o.small {
		o.large = zset.NewLarge(heap)
		o.large.Reserve(least)
	}
}

// add inserts a new member. kept means that the member's bytes stay valid, so they need not be copied.
func (o *outcome) add(member []byte, score float64, kept bool) {
	if !o.small {
		o.large.Gather(member, score)
		return
	}
	if !kept {
		if o.text == nil {
			o.text = make([]byte, 0, fewMembers*num.MaxIntLen)
		}
		o.text = append(o.text, member...)
		member = o.text[len(o.text)-len(member):]
	}
	o.list[o.n] = zset.Element{Member: member, Score: score}
	o.n++
}

// merge inserts a member, or aggregates score with its existing score.
func (o *outcome) merge(member []byte, score float64, kept bool, by aggregate) {
	if !o.small {
		o.large.Collect(member, score, by)
		return
	}
	for i := range o.n {
		if string(o.list[i].Member) == string(member) {
			o.list[i].Score = by(o.list[i].Score, score)
			return
		}
	}
	o.add(member, score, kept)
}

// order puts the members in order.
func (o *outcome) order() {
	if !o.small {
		o.large.Order()
		return
	}
	slices.SortFunc(o.list[:o.n], func(a, b zset.Element) int { return a.Compare(&b) })
}

// reply answers with the members and frees them.
func (o *outcome) reply(c *command.Ctx, scores bool) {
	if !o.small {
		replyMembers(c, &o.large, 0, o.large.Len(), false, scores)
		o.large.Free()
		return
	}
	beginPairs(c.W, o.n, scores)
	for i := range o.n {
		e := &o.list[i]
		if scores {
			replyPair(c.W, e.Member, e.Score)
		} else {
			c.W.Bulk(e.Member)
		}
	}
}

// set is a set of the members, in the form that is right for them.
func (o *outcome) set(c *command.Ctx) zset.Set {
	if o.small {
		return zset.Build(o.heap, c.Settings.Limits, o.list[:o.n])
	}
	o.large.Shrink(c.Settings.Limits)
	return o.large
}
