package pathhash

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// fact is a field of a path.
type fact struct{ path, field string }

// contents returns all values of p. It fails if an invariant is broken.
func contents(t heaptest.TB, p PathHash) map[fact]string {
	t.Helper()
	all, size := map[fact]string{}, 0
	var room listpack.TextBuffer
	for path, h := range p.Paths(nil, nil) {
		if h.Len() == 0 {
			t.Fatalf("%q has no fields", path)
		}
		size += hashSize(h)
		for field, v := range h.Each {
			name := string(room.Text(field))
			all[fact{string(path), name}] = string(room.Text(v))
		}
	}
	if size != p.hashBytes() {
		t.Fatalf("hashBytes = %d, want %d", p.hashBytes(), size)
	}
	return all
}

// model drives a PathHash and a map with the same operations.
type model struct {
	t      heaptest.TB
	held   *cmdtest.Held
	limits value.Limits
	want   map[fact]string
}

func newModel(t heaptest.TB, h *offheap.Heap, limits value.Limits) *model {
	return &model{t, cmdtest.Hold(h, value.KindPathHash, New(h).Word()), limits, map[fact]string{}}
}

func (m *model) paths() PathHash { return Of(m.held.Object) }

func (m *model) set(path, field, text string) {
	m.want[fact{path, field}] = text
	m.paths().Set(&m.limits, []byte(path), [][]byte{[]byte(field), []byte(text)})
}

// deleted removes facts from the model. got must be the number of paths that had some.
func (m *model) deleted(got int, gone func(f fact) bool) {
	paths := map[string]bool{}
	for f := range m.want {
		if gone(f) {
			paths[f.path] = true
			delete(m.want, f)
		}
	}
	if got != len(paths) {
		m.t.Fatalf("deleted %d, want %d", got, len(paths))
	}
}

func (m *model) remove(path, field string) {
	got := m.paths().Remove([]byte(path), [][]byte{[]byte(field), []byte(field)})
	m.deleted(got, func(f fact) bool { return f == fact{path, field} })
}

func (m *model) delete(path string) {
	m.deleted(m.paths().Delete([]byte(path)), func(f fact) bool { return f.path == path })
}

func (m *model) deletePrefix(prefix string) {
	m.deleted(m.paths().DeletePrefix([]byte(prefix)), func(f fact) bool { return strings.HasPrefix(f.path, prefix) })
}

func (m *model) compare() {
	if got := contents(m.t, m.paths()); !maps.Equal(got, m.want) {
		m.t.Fatalf("got %.20q, want %.20q", got, m.want)
	}
}

var texts = []string{"", "v", "12", "012", strings.Repeat("m", 70), strings.Repeat("l", 9000)}

func TestModel(t *testing.T) {
	h := heaptest.New(t)
	anyPath := rapid.StringOfN(rapid.RuneFrom([]rune("ab\x00")), 0, 3, -1)
	anyField := rapid.SampledFrom([]string{"", "f", "g", "1"})
	rapid.Check(t, func(t *rapid.T) {
		m := newModel(t, h, value.Limits{HashEntries: rapid.IntRange(0, 4).Draw(t, "entries"), HashValue: 64})
		defer m.held.Free()
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				for _, path := range rapid.SliceOfN(anyPath, 1, 5).Draw(t, "paths") {
					m.set(path, anyField.Draw(t, "field"), rapid.SampledFrom(texts).Draw(t, "text"))
				}
			},
			"remove":        func(t *rapid.T) { m.remove(anyPath.Draw(t, "path"), anyField.Draw(t, "field")) },
			"delete":        func(t *rapid.T) { m.delete(anyPath.Draw(t, "path")) },
			"delete prefix": func(t *rapid.T) { m.deletePrefix(anyPath.Draw(t, "prefix")) },
			"save":          func(*rapid.T) { m.held.Save(t, 1) },
			"move":          func(*rapid.T) { m.held.Move() },
			"":              func(*rapid.T) { m.compare() },
		})
	})
}

func TestLargePathHashIsSavedWhileItChanges(t *testing.T) {
	m, chance := newModel(t, heaptest.New(t), value.Limits{HashEntries: 2, HashValue: 64}), rng.New(1)
	defer m.held.Free()
	below := func(n uint64) string { return fmt.Sprint(chance.Uint64n(n)) }
	var moved int64
	for range testkit.Cases(2, 20) {
		for range 1000 {
			m.set(below(1000), below(4), below(1000))
			m.set("wide", below(1000), "v")
		}
		moved += m.held.Move()
		for !m.held.Save(t, 4000) {
			for range 10 {
				m.set(below(1200), below(4), below(1000))
			}
			m.remove(below(1000), below(4))
			m.delete(below(1000))
			m.deletePrefix(below(100) + below(10))
		}
		m.compare()
	}
	if moved == 0 {
		t.Error("no block has moved")
	}
}

func TestDamagedPathHashesAreRefused(t *testing.T) {
	h := heaptest.New(t)
	for body, want := range map[string]string{
		"\x01\x01p\x00": "without fields",
		"\x02\x01p\x01\x01f\x01v\x01p\x01\x01g\x01v": "Duplicate path",
		"\x01\x01p\x02\x01f\x01v\x01f\x01w":          "Duplicate field",
	} {
		_, err := cmdtest.Load(h, rdb.TypePathHash, []byte(body))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Load(%q) = %v, want an error with %q", body, err, want)
		}
	}
	if _, err := cmdtest.Load(h, rdb.TypePathHash, []byte{0}); !errors.Is(err, rdb.ErrEmptyKey) {
		t.Errorf("Load of an empty path hash = %v, want ErrEmptyKey", err)
	}
}

func FuzzLoad(f *testing.F) {
	check := func(t testing.TB, v *cmdtest.Held) { contents(t, Of(v.Object)) }
	cmdtest.FuzzLoad(f, rdb.PathHash, rdb.VersionValkey92, check,
		"\x03"+"\x02ab\x01\x01f\xc0\x07"+"\x00\x01\x00\x00"+"\x01a\x03\x01f\x01u\x01g\x01v\x01h\x01w")
}
