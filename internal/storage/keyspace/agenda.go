package keyspace

import (
	"container/heap"
	"errors"
	"fmt"
	"math"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/storage/value"
)

// agenda orders the visible tables of a partition by table.due, so that the Sweeper never looks at a table in which
// nothing can have expired. A write touches it only if its expiry is the earliest of its table. A deletion never does:
// the table is then due too early, and the Sweeper corrects that.
//
// The partition's lock guards it, except for next.
type agenda struct {
	tables dueHeap
	next   clock.Atomic[clock.UnixMilli] // the earliest due time
}

// notDue is the due time of a table that is not on the agenda.
const notDue clock.UnixMilli = math.MaxInt64

// noteDue notes that something in the table at l expires at ms, unless that is NoExpiry.
func (l *location) noteDue(ms clock.UnixMilli) {
	if ms >= 0 && ms < l.tb.due && l.tb.visible {
		l.part.agenda.set(l.tb, ms)
	}
}

// set changes the due time of tb.
func (a *agenda) set(tb *table, due clock.UnixMilli) {
	before := tb.due
	tb.due = due
	switch {
	case due == before:
		return
	case before == notDue:
		heap.Push(&a.tables, tb)
	case due == notDue:
		heap.Remove(&a.tables, tb.dueIndex)
	default:
		heap.Fix(&a.tables, tb.dueIndex)
	}
	next := notDue
	if len(a.tables) > 0 {
		next = a.tables[0].due
	}
	a.next.Store(next)
}

// NextExpiry returns a time until which no key and no part of a value expires, unless a command sets an earlier one.
// ok is false if nothing ever does.
func (ks *Keyspace) NextExpiry() (next clock.UnixMilli, ok bool) {
	next = notDue
	for _, part := range ks.partitions {
		next = min(next, part.agenda.next.Load())
	}
	return next, next != notDue
}

// earliest returns the latest due time that tb, a table of the locked partition part, may have.
func (ks *Keyspace) earliest(part *partition, tb *table) clock.UnixMilli {
	due := notDue
	switch {
	case !tb.expires():
	case ks.slotted:
		for slot := part.index; slot < 1<<hashslot.SlotBits; slot += len(ks.partitions) {
			due = min(due, tb.d.For(uint64(slot)).Earliest(part.heap))
		}
	default:
		due = tb.d.For(0).Earliest(part.heap)
	}
	return due
}

// expires reports whether tb has a key with an expiry or with expiring parts, such as hash fields.
func (tb *table) expires() bool { return tb.d.Expires()+tb.d.Timed() > 0 }

// checkAgenda verifies that the Sweeper will come to tb in time.
func (part *partition) checkAgenda(tb *table) (err error) {
	tables := part.agenda.tables
	if tb.due != notDue && (tb.dueIndex >= len(tables) || tables[tb.dueIndex] != tb) {
		return errors.New("it is missing from the agenda")
	}
	part.each(tb, nil, func(o value.Object) {
		if dueOf(o) < tb.due {
			err = fmt.Errorf("key %q expires before the table is due", o.Rec.Key())
		}
	})
	return err
}

// dueHeap implements heap.Interface.
type dueHeap []*table

// appendDue appends the databases of the tables that were due before now, from the subtree at index i.
func (h dueHeap) appendDue(dbs []int, i int, now clock.UnixMilli) []int {
	if i >= len(h) || h[i].due >= now {
		return dbs
	}
	return h.appendDue(h.appendDue(append(dbs, h[i].db), 2*i+1, now), 2*i+2, now)
}

func (h dueHeap) Len() int           { return len(h) }
func (h dueHeap) Less(i, j int) bool { return h[i].due < h[j].due }

func (h dueHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].dueIndex, h[j].dueIndex = i, j
}

func (h *dueHeap) Push(tb any) {
	tb.(*table).dueIndex = len(*h)
	*h = append(*h, tb.(*table))
}

func (h *dueHeap) Pop() any {
	last := len(*h) - 1
	tb := (*h)[last]
	*h = trimmed(slices.Delete(*h, last, last+1))
	return tb
}
