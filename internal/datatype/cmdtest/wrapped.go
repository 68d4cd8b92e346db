package cmdtest

import (
	"bytes"
	"testing"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

// Held is a value outside any keyspace, for testing the class of a type that is saved as a module value (see
// rdb.WrappedType).
type Held struct {
	value.Object
	record offheap.Ref

	saving      value.Saving // nil unless the value is frozen
	asCommands  bool
	saved, want []byte
}

// Hold takes ownership of a value and gives it a record.
func Hold(h *offheap.Heap, kind dict.Kind, word uint64) *Held {
	record, payload := dict.NewRecord(h, offheap.Records, dict.Shape{Kind: kind, Expiry: -1}, nil)
	dict.PutWord(payload, word)
	return &Held{Object: value.Object{Heap: h, Rec: dict.At(h, record)}, record: record}
}

// Free frees the value a little at a time.
func (v *Held) Free() {
	for done := false; !done; {
		_, done = value.FreeSome(v.Heap, v.Rec.Kind(), v.Rec.Word(), 3)
	}
	v.Heap.Free(v.record, offheap.Records)
}

// RDB returns the value encoded as an RDB module value.
func (v *Held) RDB() []byte { return v.Class().AppendRDB(nil, v.Object, nil) }

// Save advances an incremental save by about n bytes, and reports whether it has ended. If no save is running, it
// freezes the value to start one, unless the value is too small. The test fails unless the result equals the value at
// the freeze.
func (v *Held) Save(t heaptest.TB, n int) (ended bool) {
	t.Helper()
	key := []byte("key")
	if v.saving == nil {
		v.saving = v.Class().Freeze(v.Object)
		if v.saving == nil {
			return false
		}
		answer(&v.Heap.Saving, v.saving.State())
		v.asCommands, v.saved, v.want = !v.asCommands, nil, v.RDB()
		if v.asCommands {
			v.want = v.Class().AppendCommands(nil, key, v.Object)
		}
	}
	if v.asCommands {
		ended = v.saving.TakeCommands(key, v.Heap, n)
		v.saved = v.saving.AppendCommands(v.saved, key)
	} else {
		ended = v.saving.TakeRDB(v.Heap, n)
		v.saved = v.saving.AppendRDB(v.saved, nil)
	}
	if ended {
		v.saving, v.Heap.Saving = nil, nil
		if !bytes.Equal(v.saved, v.want) {
			t.Fatalf("%d bytes were saved, but not the %d of the value at the freeze", len(v.saved), len(v.want))
		}
	}
	return ended
}

// Move replaces the value by a copy and defragments that in small steps, unless it is frozen. It returns how many
// blocks have moved.
func (v *Held) Move() (moved int64) {
	if v.saving != nil {
		return 0
	}
	old := v.Rec.Word()
	v.Class().Copy(v.Heap, v.Rec.Value(), v.Object)
	value.Discard(v.Heap, v.Rec.Kind(), old)

	const slice = 5
	m := offheap.Mover{Heap: v.Heap, Budget: slice}
	for cursor := v.Defrag(&m, nil); cursor != nil; cursor = v.Defrag(&m, cursor) {
		m.Budget = slice
	}
	return m.Moved
}

// builder receives a loaded value.
type builder struct {
	value.Builder // nil, because only a string needs its other methods
	heap          *offheap.Heap
	held          *Held
}

// Value implements value.Builder.
func (b *builder) Value(kind dict.Kind, word uint64) { b.held = Hold(b.heap, kind, word) }

// Heap implements value.Builder.
func (b *builder) Heap() *offheap.Heap { return b.heap }

// Limits implements value.Builder.
func (b *builder) Limits() *value.Limits { return &value.Limits{HashEntries: 2, HashValue: 64} }

// Load reads a value of an RDB type into h. It returns nil with an error.
func Load(h *offheap.Heap, typ byte, body []byte) (*Held, error) {
	b := builder{heap: h}
	_, err := value.Load(typ, rdb.NewBytesReader(body), &b)
	return b.held, err
}

// FuzzLoad feeds a wrapped type's loader with its own encoding, beginning with the seeds and all their damaged forms.
// Whatever loads must pass check, must be skipped without an error, and must survive being saved in both forms.
func FuzzLoad(f *testing.F, typ rdb.WrappedType, version int, check func(testing.TB, *Held), seeds ...string) {
	for _, seed := range seeds {
		for i := range len(seed) {
			f.Add([]byte(seed[:i+1]))
			for _, flip := range []byte{1, 0x80} {
				damaged := []byte(seed)
				damaged[i] ^= flip
				f.Add(damaged)
			}
		}
	}
	h := heaptest.New(f)
	f.Fuzz(func(t *testing.T, body []byte) {
		v, err := Load(h, typ.Type, body)
		if err != nil {
			return
		}
		defer v.Free()
		check(t, v)
		if err := rdb.Skip(rdb.NewBytesReader(body), typ.Type); err != nil {
			t.Errorf("it loads, but cannot be skipped: %v", err)
		}
		wrapped := rdb.AppendDump(nil, rdb.TypeModule2, v.RDB())
		unwrapped, err := rdb.DowngradeDump(wrapped, version, nil)
		if err != nil {
			t.Fatal(err)
		}
		v.loadsFrom(t, wrapped)
		v.loadsFrom(t, unwrapped)
	})
}

// loadsFrom checks that a payload of DUMP holds a value like v.
func (v *Held) loadsFrom(t *testing.T, payload []byte) {
	typ, body, err := rdb.ParseDump(payload, rdb.DumpOptions{})
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := Load(v.Heap, typ, body)
	if err != nil {
		t.Fatal(err)
	}
	defer loaded.Free()
	var want, got facts
	v.Class().Digest(&want, v.Object)
	loaded.Class().Digest(&got, loaded.Object)
	if got != want {
		t.Errorf("type %d loads as another value", typ)
	}
}

// facts is a cheap value.Digester for comparing values.
type facts struct{ sum uint64 }

// Part implements value.Digester.
func (f *facts) Part(b []byte) { f.sum = f.sum*31 + dict.Hash(b) }

// Unordered implements value.Digester.
func (f *facts) Unordered(parts ...[]byte) { f.sum += dict.Hash(bytes.Join(parts, []byte{0})) }
