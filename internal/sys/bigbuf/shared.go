package bigbuf

import (
	"sync/atomic"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/offheap"
)

// Shared is bytes that several holders read, such as the output queues of connections. Their
// memory is freed with the last Release. Whoever creates a Shared holds it. Any goroutine may
// call its methods.
type Shared struct {
	b    []byte
	free func() // called by the last Release; may be nil
	pin  offheap.Pin
	refs atomic.Int32
}

// Share shares bytes of the Go heap that never change again.
func Share(b []byte) *Shared {
	s := &Shared{b: b}
	s.refs.Store(1)
	return s
}

// Own shares a buffer of Alloc, and takes over the duty to free it.
func Own(b []byte) *Shared {
	s := Share(b)
	s.free = func() { Free(b) }
	return s
}

// Keep shares the bytes that view b has now. It pins their block if space can (see
// offheap.Space.Pin), and copies them otherwise. space may be nil.
func Keep(space *offheap.Space, b []byte) *Shared {
	if s := Pin(space, b); s != nil {
		return s
	}
	return Own(append(Alloc(len(b)), b...))
}

// Pin shares b by pinning its block in space. It returns nil if the block cannot be pinned.
func Pin(space *offheap.Space, b []byte) *Shared {
	pin, ok := space.Pin(b)
	if !ok {
		return nil
	}
	s := Share(pin.View(b))
	s.pin = pin
	return s
}

// Bytes returns the shared bytes. They are read-only, and valid until the last Release.
func (s *Shared) Bytes() []byte { return s.b }

// Hold adds a holder. Only a holder may call it.
func (s *Shared) Hold() {
	invariant.Assert(s.refs.Add(1) > 1, "bigbuf: shared bytes held after their last release")
}

// Release removes a holder.
func (s *Shared) Release() {
	n := s.refs.Add(-1)
	invariant.Assert(n >= 0, "bigbuf: shared bytes released too often")
	if n > 0 {
		return
	}
	s.b = nil
	s.pin.Release()
	if s.free != nil {
		s.free()
	}
}
