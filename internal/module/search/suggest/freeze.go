package suggest

import (
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// frozen saves a dictionary as it was when a snapshot began, while clients go on changing it.
//
// Take saves the entries in order, a few at a time. Before an entry changes that Take has not reached, changing saves
// its old state and notes its text, so that Take skips it. A new entry is only noted. The entries may thus be saved out
// of order, which load does not mind.
type frozen struct {
	root    offheap.Ref
	last    []byte           // the last text that Take has visited
	changed map[string]bool  // texts after last that Take must skip: saved early, or new
	early   rdb.ModuleWriter // entries saved before a change, waiting for the next Take
	left    int              // entries still to be saved
}

// freeze begins to save o in parts. It returns nil for a dictionary that is too small to need that.
func freeze(o value.Object) value.Saving {
	d := Of(o)
	if d.Bytes() < value.FreezeFrom {
		return nil
	}
	d.setFrozen(true)
	f := &frozen{root: d.Ref, changed: map[string]bool{}, left: d.Len()}
	f.early.Uint(uint64(d.Len()))
	return value.SaveInParts(moduleID, f)
}

// changing is called before the entry for text is added, changed or deleted. It saves the old entry if Take has not
// reached it yet.
func (f *frozen) changing(d Dictionary, text []byte) {
	if Compare(text, f.last) <= 0 || f.changed[string(text)] {
		return
	}
	f.changed[string(text)] = true
	if e, ok := d.Get(text); ok {
		write(&f.early, e)
		f.left--
	}
}

// Take appends about n more bytes of entries, for value.SaveInParts.
func (f *frozen) Take(w *rdb.ModuleWriter, h *offheap.Heap, n int) (done bool) {
	const seekCost = 64 // the cost of one lookup, in bytes of output
	d := Dictionary{Heap: h, Ref: f.root}
	w.Buf = append(w.Buf, f.early.Buf...)
	f.early.Buf = f.early.Buf[:0]
	for f.left > 0 && n > 0 {
		e, _ := d.Next(f.last)
		if !f.changed[string(e.Text)] {
			write(w, e)
			f.left--
		}
		f.last = append(f.last[:0], e.Text...)
		n -= seekCost + len(e.Text) + len(e.Payload)
	}
	d.setFrozen(f.left > 0)
	return f.left == 0
}
