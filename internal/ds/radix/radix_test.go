package radix

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

// check fails if an invariant is broken in or below r. It returns the number of values there.
func check(t *rapid.T, h *offheap.Heap, r offheap.Ref) (count uint64) {
	n := nodeAt(h, r)
	if n.value != 0 {
		count++
	} else if n.degree < 2 {
		t.Fatalf("node %q has no value and %d children, want at least 2", n.label(), n.degree)
	}
	for i, child := range n.children() {
		first := n.firstBytes()[i]
		if nodeAt(h, child).label()[0] != first || i > 0 && n.firstBytes()[i-1] >= first {
			t.Fatalf("node %q has first bytes %q, want those of its children, ascending", n.label(), n.firstBytes())
		}
		count += check(t, h, child)
	}
	if count != n.count {
		t.Fatalf("node %q: count = %d, want %d", n.label(), n.count, count)
	}
	return count
}

// model drives a Tree and a map with the same operations.
type model struct {
	h    *offheap.Heap
	tree Tree
	want map[string]uint64
}

func (m *model) keys(keep func(key string) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.want)), func(key string) bool { return !keep(key) })
}

func (m *model) deletePrefix(t *rapid.T, prefix string) {
	var released, want []uint64
	n := m.tree.DeletePrefix(m.h, []byte(prefix), func(v uint64) bool {
		released = append(released, v)
		return true
	})
	for _, key := range m.keys(func(key string) bool { return strings.HasPrefix(key, prefix) }) {
		want = append(want, m.want[key])
		delete(m.want, key)
	}
	slices.Sort(released)
	slices.Sort(want)
	if n != len(want) || !slices.Equal(released, want) {
		t.Fatalf("deleted %d and released %v, want %v", n, released, want)
	}
}

func (m *model) compare(t *rapid.T, query string) {
	var from, prefixes []string
	for key, v := range m.tree.From(m.h, []byte(query)) {
		from = append(from, string(key))
		if v != m.want[string(key)] {
			t.Fatalf("value of %q = %d, want %d", key, v, m.want[string(key)])
		}
	}
	for length := range m.tree.Prefixes(m.h, []byte(query)) {
		prefixes = append(prefixes, query[:length])
	}
	count := m.tree.Count(m.h, []byte(query))
	switch {
	case m.tree.Get(m.h, []byte(query)) != m.want[query],
		!slices.Equal(from, m.keys(func(key string) bool { return key >= query })),
		!slices.Equal(prefixes, m.keys(func(key string) bool { return strings.HasPrefix(query, key) })),
		count != len(m.keys(func(key string) bool { return strings.HasPrefix(key, query) })),
		len(from) > 0 && string(m.tree.Last(m.h)) != from[len(from)-1]:
		t.Fatalf("from %q, prefixes %q, count %d; the keys are %v", from, prefixes, count, m.want)
	}
}

// drop frees the tree in the smallest steps. Releasing each value takes two calls.
func (m *model) drop() {
	finish := true
	for !m.tree.Drop(m.h, 1, func(uint64) bool { finish = !finish; return finish }) {
	}
}

func TestModel(t *testing.T) {
	h := heaptest.New(t)
	anyKey := rapid.Map(rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "\x00", "\xff", "abab"}), 0, 4),
		func(parts []string) string { return strings.Join(parts, "") })
	rapid.Check(t, func(t *rapid.T) {
		m := &model{h: h, want: map[string]uint64{}}
		defer m.drop()
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) {
				for _, key := range rapid.SliceOfN(anyKey, 1, 5).Draw(t, "keys") {
					m.want[key] = rapid.Uint64Min(1).Draw(t, "value")
					m.tree.Put(h, []byte(key), m.want[key])
				}
			},
			"delete": func(t *rapid.T) {
				if key := anyKey.Draw(t, "key"); m.want[key] != 0 {
					m.tree.Delete(h, []byte(key))
					delete(m.want, key)
				}
			},
			"delete prefix": func(t *rapid.T) { m.deletePrefix(t, anyKey.Draw(t, "prefix")) },
			"read":          func(t *rapid.T) { m.compare(t, anyKey.Draw(t, "query")) },
			"copy": func(*rapid.T) {
				var copied Tree
				m.tree.CopyTo(h, &copied, func(v uint64) uint64 { return v })
				m.drop()
				m.tree = copied
			},
			"": func(t *rapid.T) {
				if m.tree.root != 0 {
					check(t, h, m.tree.root)
				}
				if int64(m.tree.Bytes()) != h.Used() || m.tree.Count(h, nil) != len(m.want) {
					t.Fatalf("Bytes = %d, Count = %d; want %d, %d",
						m.tree.Bytes(), m.tree.Count(h, nil), h.Used(), len(m.want))
				}
			},
		})
		m.compare(t, "")
	})
}

func TestSharedPrefixIsStoredOnce(t *testing.T) {
	const keys, step = 500, 8
	h := heaptest.NewLoose(t)
	var tree Tree
	key := bytes.Repeat([]byte("x"), keys*step)
	for i := range keys {
		tree.Put(h, key[:len(key)-i*step], 1)
	}
	if tree.Bytes() > keys*48 {
		t.Errorf("Bytes = %d, want at most %d", tree.Bytes(), keys*48)
	}
}
