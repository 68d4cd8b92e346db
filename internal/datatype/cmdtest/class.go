package cmdtest

import (
	"bytes"
	"slices"
	"testing"

	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Object is a view of the value of a key that exists, until the next command.
func (r *Rig) Object(key string) value.Object {
	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	r.Ctx.Tx.LockAll()
	defer r.Ctx.Tx.Unlock()
	o, _ := r.Ctx.Tx.LookupRaw(keyspace.KeyOf([]byte(key)))
	return o
}

func (r *Rig) body(key string) []byte {
	o := r.Object(key)
	return o.Class().AppendRDB(nil, o, nil)
}

func (r *Rig) restore(key string, body []byte) bool {
	return r.Do("RESTORE", key, "0", string(rdb.AppendDump(nil, rdb.TypeModule2, body)), "REPLACE") == "+OK\r\n"
}

// SavesInParts freezes the large module value of key, and calls change between the parts that
// it saves. The result must load like the value did before. r needs the generic handlers.
func SavesInParts(t *testing.T, r *Rig, key string, change func()) {
	t.Helper()
	o, whole := r.Object(key), r.body(key)
	saving := o.Class().Freeze(o)
	answer(&o.Heap.Saving, saving.State())
	var parts []byte
	for done := false; !done; parts = saving.AppendRDB(parts, nil) {
		change()
		done = saving.TakeRDB(o.Heap, 500)
	}
	o.Heap.Saving = nil
	change()
	if !r.restore("whole", whole) || !r.restore("parts", parts) || !bytes.Equal(r.body("whole"), r.body("parts")) {
		t.Error("the value saved in parts differs from the value at the freeze")
	}
	if bytes.Equal(whole, r.body(key)) {
		t.Error("the change function did not modify the value")
	}
}

func answer[T any](f *func(T) any, state any) { *f = func(T) any { return state } }

// CopiesAndMoves checks that COPY and defragmenting keep the value of key, which must lie in
// sparse memory. r needs the generic handlers.
func CopiesAndMoves(t *testing.T, r *Rig, key string) {
	t.Helper()
	o, want := r.Object(key), r.body(key)
	m := offheap.Mover{Heap: o.Heap, Budget: 20}
	for cursor := o.Defrag(&m, nil); cursor != nil; cursor = o.Defrag(&m, cursor) {
		m.Budget = 20
	}
	r.Do("COPY", key, "copy")
	if m.Moved == 0 || !bytes.Equal(r.body(key), want) || !bytes.Equal(r.body("copy"), want) {
		t.Errorf("the value or its copy differs after %d blocks have moved", m.Moved)
	}
}

// SurvivesDamage restores the small module value of key with each byte changed in turn, and
// calls use whenever that loads. r needs the generic handlers.
func SurvivesDamage(t *testing.T, r *Rig, key string, use func()) {
	t.Helper()
	body := r.body(key)
	for i := range body {
		if r.restore(key, body[:i]) {
			t.Fatalf("RESTORE accepted the first %d of %d bytes, want an error", i, len(body))
		}
		for _, flip := range []byte{1, 2, 0x20, 0xff} {
			damaged := slices.Clone(body)
			damaged[i] ^= flip
			if r.restore(key, damaged) {
				use()
			}
		}
	}
}
