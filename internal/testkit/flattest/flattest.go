// Package flattest has shared checks for the flat (serialized) forms of collections. See value.FlatForm.
package flattest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// RoundTrip replaces a value, the only one in h, with one that is restored from its flat form, and returns the new
// word. The test fails if the two differ, or if the value does not have n elements.
func RoundTrip(t testing.TB, h *offheap.Heap, kind dict.Kind, word uint64, n int) (restored uint64) {
	t.Helper()
	before := viewOf(t, h, kind, word)
	value.Discard(h, kind, word)
	restored = restore(t, h, kind, before["flat form"])
	after := viewOf(t, h, kind, restored)
	for aspect, want := range before {
		if got := after[aspect]; got != want {
			t.Fatalf("kind %d: the %s is %.200q, was %.200q", kind, aspect, got, want)
		}
	}
	if got := after["length"]; got != fmt.Sprint(n) {
		t.Fatalf("kind %d: %s elements, want %d", kind, got, n)
	}
	return restored
}

// Golden restores a flat form written by an earlier build into the empty heap h, and returns the value's word. want
// lists the expected digest parts, separated by commas. Unordered parts are sorted, and their pieces are joined with
// "=".
func Golden(t testing.TB, h *offheap.Heap, kind dict.Kind, flat, want string) (word uint64) {
	t.Helper()
	word = restore(t, h, kind, flat)
	withObject(h, kind, word, func(o value.Object) {
		var d digest
		o.Class().Digest(&d, o)
		slices.Sort(d.unordered)
		if got := strings.Join(append(d.ordered, d.unordered...), ","); got != want {
			t.Fatalf("kind %d: restored %q, want %q", kind, got, want)
		}
	})
	return word
}

// restore restores a value in the empty heap h, and checks its memory and its table.
func restore(t testing.TB, h *offheap.Heap, kind dict.Kind, flat string) (word uint64) {
	t.Helper()
	unaligned := []byte("." + flat)[1:]
	withObject(h, kind, 0, func(o value.Object) {
		empty := h.Used()
		value.FlatFormOf(kind).Restore(h, o.Rec.Value(), unaligned)
		clear(unaligned)
		word = o.Rec.Word()
		if got, used := o.Class().Outside(o), int(h.Used()-empty); got != used {
			t.Fatalf("kind %d: Outside = %d bytes, want the heap usage of %d", kind, got, used)
		}
		if table := o.Table(); table != nil {
			if err := table.Check(h); err != nil {
				t.Fatal(err)
			}
		}
	})
	return word
}

// viewOf returns what clients can see of a value, and its flat form, by name.
func viewOf(t testing.TB, h *offheap.Heap, kind dict.Kind, word uint64) (view map[string]string) {
	t.Helper()
	withObject(h, kind, word, func(o value.Object) {
		const prefix = "before"
		class, form := o.Class(), value.FlatFormOf(kind)
		flat, ok := form.Append([]byte(prefix), o)
		if !ok || !bytes.HasPrefix(flat, []byte(prefix)) {
			t.Fatalf("kind %d: Append = %.200q, %v, want prefix %q and true", kind, flat, ok, prefix)
		}
		flat = flat[len(prefix):]
		if estimate := form.Length(o); estimate < len(flat) {
			t.Fatalf("kind %d: Length = %d, want at least %d", kind, estimate, len(flat))
		}
		var d digest
		class.Digest(&d, o)
		view = map[string]string{
			"flat form": string(flat),
			"encoding":  class.Encoding(o),
			"length":    fmt.Sprint(class.Len(o)),
			"RDB form":  string(class.AppendRDB(nil, o, nil)),
			"order":     strings.Join(append(d.ordered, d.unordered...), ","),
			"scan":      scan(h, o.Table()),
		}
	})
	return view
}

// scan returns the keys and the cursor of each step of a scan of table, which may be nil.
func scan(h *offheap.Heap, table *dict.Dict) string {
	var text []byte
	var refs []offheap.Ref
	for cursor, more := uint64(0), table != nil; more; more = cursor != 0 {
		refs, cursor = table.ScanFrom(h, cursor, 1, refs[:0])
		for _, r := range refs {
			text = append(append(text, dict.At(h, r).Key()...), ',')
		}
		text = fmt.Appendf(text, "%d;", cursor)
	}
	return string(text)
}

// withObject calls use with a record that holds a value.
func withObject(h *offheap.Heap, kind dict.Kind, word uint64, use func(o value.Object)) {
	r, payload := dict.NewRecord(h, offheap.Records, dict.Shape{Kind: kind, Expiry: -1}, []byte("key"))
	defer h.Free(r, offheap.Records)
	dict.PutWord(payload, word)
	use(value.Object{Heap: h, Rec: dict.At(h, r)})
}

// digest keeps the parts of a value in the order in which they come.
type digest struct{ ordered, unordered []string }

// Part implements value.Digester.
func (d *digest) Part(b []byte) { d.ordered = append(d.ordered, string(b)) }

// Unordered implements value.Digester.
func (d *digest) Unordered(parts ...[]byte) {
	d.unordered = append(d.unordered, string(bytes.Join(parts, []byte("="))))
}
