package postings

import (
	"errors"
	"fmt"

	"sigrun/internal/sys/offheap"
)

// Check reports the first broken invariant of the lexicon or its lists, in which no id may exceed
// lastID. It returns the number of their entries.
func (x *TermDict) Check(h *offheap.Heap, lastID uint64) (entries int, err error) {
	if x.table.Len() != x.order.Len() {
		return 0, fmt.Errorf("%d terms can be found, but %d listed", x.table.Len(), x.order.Len())
	}
	for text, t := range x.From(h, nil) {
		if x.Find(h, text) != t {
			return 0, fmt.Errorf("the term %q cannot be found", text)
		}
		if err := t.Check(h, lastID); err != nil {
			return 0, fmt.Errorf("the term %q: %w", text, err)
		}
		entries += t.Len()
	}
	return entries, nil
}

// Check reports the first broken invariant of a list in which no id may exceed lastID.
func (l *List) Check(h *offheap.Heap, lastID uint64) error {
	if l.count == 0 && *l == (List{}) {
		return nil
	}
	entries, previous := 0, uint64(0)
	for i := range int(l.full) + 1 {
		b := l.at(h, i)
		if b.size == 0 {
			return fmt.Errorf("block %d is empty", i)
		}
		for c := (Iterator{data: b.bytes(h)}); c.end < len(c.data); entries++ {
			c.skip(c.ID + 1)
			if c.ID <= previous {
				return fmt.Errorf("id %d follows %d", c.ID, previous)
			}
			previous = c.ID
		}
		if previous != b.last {
			return fmt.Errorf("block %d ends with id %d, not with %d", i, previous, b.last)
		}
	}
	if previous > lastID || entries != l.Len() {
		return errors.New("it has entries that nobody has added")
	}
	return nil
}
