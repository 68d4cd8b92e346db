package zsetcmd

import (
	"slices"
	"sync"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/zset"
	"sigrun/internal/sys/offheap"
)

// fewMembers is the largest result that is built in an array even if members have to be looked up in it.
const fewMembers = 48

// maxListed is the largest result that is built in an array if all members are known to differ.
const maxListed = 2048

// lists holds the arrays for more than fewMembers.
var lists = sync.Pool{New: func() any { return new([maxListed]zset.Element) }}

// outcome accumulates the result of a set operation: in an array if it is sure to be small, and otherwise in a sorted
// set. Members in the array point into the source sets.
type outcome struct {
	heap  *offheap.Heap
	small bool
	n     int
	room  [fewMembers]zset.Element
	spill *[maxListed]zset.Element // replaces room if it is not nil
	text  []byte                   // text of the integer members
	large zset.Set
}

// begin prepares o for a result with between least and most members, allocated from heap. merges says whether merge
// will be called. Either reply or set must follow.
func (o *outcome) begin(heap *offheap.Heap, least, most int, merges bool) {
	o.heap = heap
	switch {
	case most <= fewMembers:
		o.small = true
	case most <= maxListed && !merges:
		o.small, o.spill = true, lists.Get().(*[maxListed]zset.Element)
	default:
		o.large = zset.NewLarge(heap)
		o.large.Reserve(min(most, least+least/2)) // a table that is too small is rebuilt several times
	}
}

// list returns the members of a small outcome.
func (o *outcome) list() []zset.Element {
	if o.spill != nil {
		return o.spill[:o.n]
	}
	return o.room[:o.n]
}

// release gives up the array of a small outcome.
func (o *outcome) release() {
	if o.spill != nil {
		clear(o.list())
		lists.Put(o.spill)
	}
	o.spill, o.n = nil, 0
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
	o.n++
	o.list()[o.n-1] = zset.Element{Member: member, Score: score}
}

// merge inserts a member, or aggregates score with its existing score.
func (o *outcome) merge(member []byte, score float64, kept bool, by aggregate) {
	if !o.small {
		o.large.Collect(member, score, by)
		return
	}
	list := o.list()
	for i := range list {
		if string(list[i].Member) == string(member) {
			list[i].Score = by(list[i].Score, score)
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
	slices.SortFunc(o.list(), func(a, b zset.Element) int { return a.Compare(&b) })
}

// reply answers with the members and frees them.
func (o *outcome) reply(c *command.Ctx, scores bool) {
	if !o.small {
		replyMembers(c, &o.large, 0, o.large.Len(), false, scores)
		o.large.Free()
		return
	}
	beginPairs(c.W, o.n, scores)
	defer o.release()
	for _, e := range o.list() {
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
		defer o.release()
		return zset.Build(o.heap, c.Settings.Limits, o.list())
	}
	o.large.Shrink(c.Settings.Limits)
	return o.large
}
