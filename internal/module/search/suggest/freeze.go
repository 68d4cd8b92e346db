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
	last    []byte           // the text up to which all is saved
	changed map[string]bool  // later texts that are saved, or new
	early   rdb.ModuleWriter // what is saved but not taken
	left    int              // entries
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

// changing is called before the entry of a text comes, changes or goes.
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
	const seekCost = 64 // in bytes that take as long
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
