package postings

import (
	"errors"
	"fmt"

	"sigrun/internal/sys/offheap"
)

// Check reports the first broken invariant of the dictionary or its lists, in which no id may exceed lastID. It
// returns the number of their postings.
func (d *TermDict) Check(h *offheap.Heap, lastID uint64) (postings int, err error) {
	if d.table.Len() != d.order.Len() {
		return 0, fmt.Errorf("%d terms can be found, but %d listed", d.table.Len(), d.order.Len())
	}
	for text, t := range d.From(h, nil) {
		if d.Find(h, text) != t {
			return 0, fmt.Errorf("the term %q cannot be found", text)
		}
		if err := t.Check(h, lastID); err != nil {
			return 0, fmt.Errorf("the term %q: %w", text, err)
		}
		postings += t.Len()
	}
	return postings, nil
}

// Check reports the first broken invariant of a list in which no id may exceed lastID.
func (l *List) Check(h *offheap.Heap, lastID uint64) error {
	if *l == (List{}) {
		return nil
	}

	var postings int
	var previous uint64
	for i := range l.blocks() {
		b := l.at(h, i)
		data := b.bytes(h)
		found, err := describe(b.rows, b.layout, data)
		switch {
		case err != nil:
			return fmt.Errorf("block %d: %w", i, err)
		case found.last != b.last || found.payloadBytes != b.payloadBytes:
			return fmt.Errorf("block %d differs from its entry", i)
		case firstID(data) <= previous:
			return fmt.Errorf("id %d follows %d", firstID(data), previous)
		}
		previous = b.last
		postings += int(b.rows)
	}
	if previous > lastID || postings != l.Len() {
		return errors.New("it has entries that nobody has added")
	}
	return nil
}
