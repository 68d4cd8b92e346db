package jsondoc

import "sigrun/internal/sys/offheap"

// Snapshot is a document as it was when it was frozen.
//
// At first the two share all blocks. An Editor never overwrites or frees a shared block. It writes a copy, and leaves
// the original to the snapshot.
type Snapshot struct {
	// Root stays as it is until Release. Reading it needs no lock.
	Root Value

	header  []byte               // of the live document
	fresh   map[offheap.Ref]bool // blocks that only the live document uses
	retired []offheap.Ref        // blocks that only the snapshot uses
}

// Freeze takes a snapshot in constant time. It returns nil for a packed document.
//
// Until Release, the heap's Saving must map the address of d.Ref to the snapshot, so that editors find it. The
// document must not be freed or frozen again in that time.
func (d Doc) Freeze() *Snapshot {
	header := d.header()
	if header == nil {
		return nil
	}
	header[atFrozen] = 1
	return &Snapshot{Root: d.Root(), header: header, fresh: map[offheap.Ref]bool{}}
}

// Release ends the snapshot and frees up to n of the blocks that only it used. Call it, with the document's current
// heap, until it is done.
func (s *Snapshot) Release(h *offheap.Heap, n int) (done bool) {
	s.header[atFrozen] = 0

	n = min(n, len(s.retired))
	for _, r := range s.retired[:n] {
		h.Free(r, offheap.Values)
	}
	s.retired = s.retired[n:]
	return len(s.retired) == 0
}
