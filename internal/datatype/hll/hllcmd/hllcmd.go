// Package hllcmd implements PFADD, PFCOUNT and PFMERGE, and the test commands PFDEBUG and PFSELFTEST.
//
// A HyperLogLog is a string in Valkey's format (see package hll), so either server can use the
// other's values. Dense values change in place. Sparse values are short and change size, so they
// are edited in a buffer.
package hllcmd

import (
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/datatype/hll"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"pfadd":      runPFAdd,
		"pfcount":    runPFCount,
		"pfdebug":    runPFDebug,
		"pfmerge":    runPFMerge,
		"pfselftest": runPFSelfTest,
	}
}

const (
	errNotHLL  = command.ReplyError("WRONGTYPE Key is not a valid HyperLogLog string value.")
	errCorrupt = command.ReplyError("INVALIDOBJ Corrupted HLL object detected")
)

// scratch is the pooled working memory of a command.
type scratch struct {
	set hll.Set // first, so that it is aligned for wide registers
	ed  hll.Editor
	buf []byte
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// takeScratch gets a scratch from the pool and applies hll-sparse-max-bytes to its editor. The caller must return it
// with s.give.
func takeScratch(c *command.Ctx) *scratch {
	s := scratches.Get().(*scratch)
	s.ed.Limit = c.Settings.Limits.HLLSparse
	return s
}

func (s *scratch) release() { scratches.Put(s) }

// check fails if o is no HyperLogLog.
func check(o value.Object) error {
	switch {
	case !o.IsString():
		return command.ErrWrongType
	case o.Rec.IsInt() || !hll.Valid(o.Bytes()):
		return errNotHLL
	}
	return nil
}

// read looks k up for a reading command: found is false if it is absent.
func read(c *command.Ctx, k keyspace.Key) (o value.Object, found bool, err error) {
	o, found = c.Tx.LookupRead(k)
	if !found {
		c.Event(command.EventKeyMiss, "keymiss", k.B)
		return o, false, nil
	}
	return o, true, check(o)
}

// loose reports whether o is stored as a mutable string. Even reading a HyperLogLog converts it to that form, which
// OBJECT ENCODING shows.
func loose(o value.Object) bool { return o.Rec.Kind() != dict.KindRaw }

// store writes b to key k, records n changes and sends the events. If found is set, m is the key's current value.
func store(c *command.Ctx, k keyspace.Key, m *keyspace.Mutable, found bool, b []byte, n int) {
	switch {
	case found && m.StringLen() == len(b):
		copy(m.Text(), b)
		m.Changed(n)
	case len(b) <= value.MaxInline:
		copy(c.Tx.Strings().Edit(k, len(b)), b)
		c.Tx.AddChanges(n - 1)
	default:
		put(c, k, b)
		c.Tx.AddChanges(n - 1)
	}
	notifyChange(c, k, !found)
}

// put stores b under k in a block of exactly that size, because a dense value never grows. It
// counts one change.
func put(c *command.Ctx, k keyspace.Key, b []byte) {
	h := c.Tx.Heap(k)
	r := h.Alloc(len(b), offheap.Values)
	copy(h.Space().Bytes(r, len(b)), b)
	c.Tx.Strings().SetBlock(k, r, len(b), keyspace.KeepTTL)
}

// notifyChange emits the keyspace event for a change of k, after the event "new" if the key was added.
func notifyChange(c *command.Ctx, k keyspace.Key, added bool) {
	if added {
		c.Event(command.EventNew, "new", k.B)
	}
	c.Event(command.EventString, "pfadd", k.B)
}
