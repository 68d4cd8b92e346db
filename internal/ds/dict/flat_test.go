package dict

import (
	"bytes"
	"slices"
	"strconv"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// useSeed changes the seed until the test ends.
func useSeed(t *testing.T, text string) {
	was := seed
	t.Cleanup(func() { seed = was })
	SetSeed(text)
}

func newKey(h *offheap.Heap, key []byte) offheap.Ref {
	r, _ := NewRecord(h, offheap.Values, Shape{Kind: KindKey, Expiry: -1}, key)
	return r
}

func removeKey(root Root, key string) (found bool) {
	var p Pos
	if !root.Dict().Find(root.Heap, Hash([]byte(key)), []byte(key), &p) {
		return false
	}
	r := p.Ref()
	root.Dict().Delete(root.Heap, &p)
	root.Heap.Free(r, offheap.Values)
	return true
}

// unevenTable returns a table that has grown and shrunk. Its keys crowd into the lowest hashes by a random degree,
// which gives it segments of several depths, and long chains.
func unevenTable(h *offheap.Heap, src *rng.Source) Root {
	root, n, crowding := NewRoot(h, 0), 1+int(src.Uint64n(4<<src.Uint64n(11))), src.Uint64n(7)
	var keys []string
	for i := 0; len(keys) < n; i++ {
		key := strconv.Itoa(i)
		if hash := Hash([]byte(key)); hash>>(64-crowding) == 0 || src.Uint64n(50) == 0 {
			root.Dict().Insert(h, hash, newKey(h, []byte(key)))
			keys = append(keys, key)
		}
	}
	gone := src.Float64()
	for _, key := range keys[1:] {
		if src.Float64() < gone {
			removeKey(root, key)
		}
	}
	return root
}

// restoreKeys restores a table of nothing but keys, and checks it.
func restoreKeys(t *testing.T, h *offheap.Heap, flat []byte) Root {
	t.Helper()
	root := NewRoot(h, 0)
	root.RestoreFlat(flat, func(key, src []byte) (offheap.Ref, []byte) { return newKey(h, key), src })
	if err := root.Dict().Check(h); err != nil {
		t.Fatal(err)
	}
	return root
}

// keysAndCursors returns the keys in the order of a scan, and the position behind each bucket.
func keysAndCursors(root Root) (keys []string, cursors []uint64) {
	for pos, more := uint64(0), true; more; more = pos != 0 {
		var refs []offheap.Ref
		refs, pos = root.Dict().Scan(root.Heap, pos, nil)
		for _, r := range refs {
			keys = append(keys, string(At(root.Heap, r).Key()))
		}
		cursors = append(cursors, pos)
	}
	return keys, cursors
}

// removeAll deletes the keys, which must be all of the table's, and frees it. That relies on the shape of the chains.
func removeAll(t *testing.T, root Root, keys []string) {
	t.Helper()
	for _, key := range keys {
		if !removeKey(root, key) {
			t.Fatalf("%q is lost", key)
		}
	}
	if n := root.Dict().Len(); n != 0 {
		t.Fatalf("Len after removing all keys = %d, want 0", n)
	}
	root.FreeSome(1, nil)
}

func TestFlatKeepsOrder(t *testing.T) {
	useSeed(t, "first")
	h, longestChain := heaptest.New(t), 0
	for i := range testkit.Cases(100, 2000) {
		root := unevenTable(h, rng.New(uint64(i)))
		longestChain = max(longestChain, root.Dict().Stats(h).LongestChain)
		flat, _ := root.AppendFlat(nil, nil)
		keys, cursors := keysAndCursors(root)
		root.FreeSome(1<<30, nil)

		root = restoreKeys(t, h, flat)
		if k, c := keysAndCursors(root); !slices.Equal(k, keys) || !slices.Equal(c, cursors) {
			t.Fatalf("case %d: the scan of %d keys has changed", i, len(keys))
		}
		if again, _ := root.AppendFlat(nil, nil); !bytes.Equal(again, flat) {
			t.Fatalf("case %d: the flat form has changed", i)
		}
		removeAll(t, root, keys)
	}
	if longestChain < 3 {
		t.Errorf("the longest chain had %d children, want at least 3", longestChain)
	}
}

func TestFlatWithAnotherSeed(t *testing.T) {
	h := heaptest.New(t)
	for i := range testkit.Cases(100, 2000) {
		useSeed(t, "first")
		root := unevenTable(h, rng.New(uint64(i)))
		flat, _ := root.AppendFlat(nil, nil)
		keys, _ := keysAndCursors(root)
		root.FreeSome(1<<30, nil)

		useSeed(t, "second")
		root = restoreKeys(t, h, flat)
		for j := range uint64(1) << root.Dict().dir.depth() {
			if _, e := root.Dict().dir.canonical(h, j); e.count() > 11*e.buckets() {
				t.Fatalf("case %d: %d records in %d buckets, want at most 11 per bucket", i, e.count(), e.buckets())
			}
		}
		removeAll(t, root, keys)
	}
}

// TestFlatIsNotFrozen flattens a table in the middle of a snapshot. The next snapshot must save all that is restored.
func TestFlatIsNotFrozen(t *testing.T) {
	h := heaptest.New(t)
	root := NewRoot(h, 0)
	root.Dict().Insert(h, Hash([]byte("old")), newKey(h, []byte("old")))
	root.Dict().Freeze()
	root.Dict().Insert(h, Hash([]byte("new")), newKey(h, []byte("new")))
	flat, _ := root.AppendFlat(nil, nil)
	root.FreeSome(1<<30, nil)

	root = restoreKeys(t, h, flat)
	if root.Dict().Frozen() {
		t.Error("the restored table is frozen")
	}
	root.Dict().Freeze()
	root.Each(func(r offheap.Ref) bool {
		if !root.Dict().Take(h, r) {
			t.Errorf("%q counts as saved", At(h, r).Key())
		}
		return true
	})
	root.FreeSome(1<<30, nil)
}

func TestFlatRefuses(t *testing.T) {
	h := heaptest.New(t)
	for name, shapes := range map[string][]Shape{
		"empty":  nil,
		"expiry": {{Kind: KindRaw, Expiry: 5}},
		"timed":  {{Kind: KindTimed, Expiry: -1}},
	} {
		root := NewRoot(h, 0)
		for _, s := range shapes {
			r, _ := NewRecord(h, offheap.Values, s, []byte("key"))
			root.Dict().Insert(h, Hash([]byte("key")), r)
		}
		if flat, ok := root.AppendFlat([]byte("before"), nil); ok || string(flat) != "before" {
			t.Errorf("%s: AppendFlat = %q, %v; want dst unchanged and false", name, flat, ok)
		}
		root.FreeSome(1<<30, nil)
	}
}
