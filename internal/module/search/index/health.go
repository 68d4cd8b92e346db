package index

import (
	"errors"
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/sys/contain"
)

// Health recovers from panics in an index, so that they cannot harm the keys. It also records whether the index is
// disabled. A disabled index ignores all changes, and its content must not be read.
//
// Most of the work on a document only reads it: the filter, paths, shapes, words and stems. That
// comes first. A panic there leaves at most the postings of an id that no document has, and those
// count as deleted. So only the document fails.
//
// A panic inside a table, a tree or a list may leave references dangling. Nothing can be trusted
// then, so the index is disabled. Even its memory stays, because freeing a block twice could damage
// keys.
type Health struct {
	panics   *contain.Panics
	label    string // names the index in the log
	changing bool   // a structure is half changed; guarded by the index's lock
	reason   atomic.Pointer[error]
}

const errDamaged = command.ReplyError("The index is disabled after an internal error. " +
	"Drop it and create it again, or restart the server")

var errPanicked = errors.New("Internal error. See the server's log")

// Disable disables the index for good. reason is the reply to its queries.
func (h *Health) Disable(reason error) { h.reason.Store(&reason) }

// Disabled reports whether the index is disabled. It needs no lock, but a reader must ask once it
// has the lock.
func (h *Health) Disabled() bool { return h.reason.Load() != nil }

// Err is like Disabled, but returns the reason or nil.
func (h *Health) Err() error {
	if reason := h.reason.Load(); reason != nil {
		return *reason
	}
	return nil
}

// try calls f, unless the index is disabled, and reports whether f returned. f sets h.changing
// while it changes a structure.
func (h *Health) try(f func()) (returned bool) {
	if h.Disabled() {
		return false
	}
	returned = h.panics.Try(h.label, f)
	if h.changing {
		h.Disable(errDamaged)
	}
	return returned
}

// change calls f, which modifies the index, and reports whether f returned. A panic in f disables the index. If the
// index is already disabled, f is not called.
func (h *Health) change(f func()) (returned bool) {
	return h.try(func() {
		h.changing = true
		f()
		h.changing = false
	})
}
