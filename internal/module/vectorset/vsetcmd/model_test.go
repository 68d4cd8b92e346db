package vsetcmd

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/ds/dict"
	"sigrun/internal/module/vectorset"
	"sigrun/internal/module/vectorset/vset"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
)

// modelled is the set "v", and the attributes that its elements should have.
type modelled struct {
	*cmdtest.Rig
	t     *testing.T
	src   *rng.Source
	model map[string]string
}

func newModelled(t *testing.T, elements int) modelled {
	rig := cmdtest.NewWithRows(t, Module.Specs, handlers(), keycmd.Handlers())
	m := modelled{Rig: rig, t: t, src: rng.New(1), model: map[string]string{}}
	for i := range elements {
		m.apply(0, i)
		m.apply(1, i)
	}
	return m
}

func (m modelled) vector() string {
	return fmt.Sprint("VALUES 4 ", m.src.Float64()-0.5, m.src.Float64()-0.5, m.src.Float64()-0.5, m.src.Float64()-0.5)
}

func (m modelled) ask(line string) []string { return m.Ask(m.t, strings.Fields(line)...).Texts() }

// apply adds an element, sets its attributes or removes it.
func (m modelled) apply(op, element int) {
	name := fmt.Sprint("e", element)
	old, exists := m.model[name]
	switch op % 3 {
	case 0:
		m.Line("VADD v " + m.vector() + " " + name + " M 4 EF 20")
		m.model[name] = old
	case 1:
		text := fmt.Sprintf(`{"n":%d,"op":%d}`, element, op)
		m.Do("VSETATTR", "v", name, text)
		if exists {
			m.model[name] = text
		}
	default:
		m.Do("VREM", "v", name)
		delete(m.model, name)
	}
}

func (m modelled) checkGraph() {
	var s vset.Set
	vectorset.Open(&s, m.Object("v"))
	testkit.NoError(m.t, s.Graph.Check())
}

func (m modelled) check() {
	m.t.Helper()
	if got, want := m.ask("VRANGE v - +"), slices.Sorted(maps.Keys(m.model)); !slices.Equal(got, want) {
		m.t.Fatalf("got %v, want %v", got, want)
	}
	for name, want := range m.model {
		if got := m.Ask(m.t, "VGETATTR", "v", name); got.Nil != (want == "") || !got.Nil && got.Text != want {
			m.t.Fatalf("%s has %q, want %q", name, got.Text, want)
		}
	}
	if len(m.model) > 0 {
		m.checkGraph()
	}
}

func FuzzSet(f *testing.F) {
	f.Add([]byte(strings.Repeat("the quick brown fox jumps over the lazy dog", 6)))
	f.Fuzz(func(t *testing.T, ops []byte) {
		for m := newModelled(t, 0); len(ops) > 1; ops = ops[2:] {
			m.apply(int(ops[0]), int(ops[1]%32))
			m.check()
		}
	})
}

func TestLifeOfALargeSet(t *testing.T) {
	m := newModelled(t, 2000)
	for i := range 2000 {
		if i%4 != 0 {
			m.apply(2, i)
		}
	}
	cmdtest.CopiesAndMoves(t, m.Rig, "v")
	cmdtest.SavesInParts(t, m.Rig, "v", func() {
		for op := range 6 {
			m.apply(op, int(m.src.Uint64n(1000))*2)
		}
	})
	m.check()
}

func TestDamagedPayloads(t *testing.T) {
	m := newModelled(t, 6)
	cmdtest.SurvivesDamage(t, m.Rig, "v", func() {
		m.apply(0, 1)
		m.apply(2, 2)
		m.Line("VSIM v ELE e3 FILTER .n WITHSCORES")
		m.Line("VINFO v")
		m.checkGraph()
	})
}

func TestRecallWithFilters(t *testing.T) {
	m := newModelled(t, 4000)
	for _, oneIn := range []int{1, 2, 20, 200} {
		found := 0
		for range 20 {
			query := fmt.Sprintf("VSIM v %s FILTER .n%%%d==0", m.vector(), oneIn)
			exact := m.ask(query + " TRUTH")
			for _, name := range m.ask(query) {
				if slices.Contains(exact, name) {
					found++
				}
			}
		}
		if found < 198 {
			t.Errorf("filter that accepts 1 in %d: found %d of 200, want at least 198", oneIn, found)
		}
	}
	if got := m.ask("VSIM v ELE e1 FILTER .n%200==0 FILTER-EF 5"); len(got) == 10 {
		t.Error("FILTER-EF limits nothing")
	}
}

func TestRandomMembersAreDistinctAndFair(t *testing.T) {
	m, drawn := newModelled(t, 6), map[string]int{}
	for range 1000 {
		names := slices.Compact(slices.Sorted(slices.Values(m.ask("VRANDMEMBER v 3"))))
		if len(names) != 3 {
			t.Fatalf("VRANDMEMBER returned the distinct names %v, want 3", names)
		}
		for _, name := range names {
			drawn[name]++
		}
	}
	if len(drawn) != 6 || slices.Min(slices.Collect(maps.Values(drawn))) < 350 { // nine standard deviations
		t.Errorf("draws per name = %v, want 6 names with at least 350 each", drawn)
	}
}

func TestQueriesDoNotAllocate(t *testing.T) {
	m := newModelled(t, 20)
	cmdtest.Allocs(t, m.Rig, "VSIM v VALUES 4 1 2 3 4 EPSILON 0.5 WITHSCORES", "VSIM v ELE e1", "VEMB v e1")
}

func TestOnlyChangesHaveEffects(t *testing.T) {
	r := cmdtest.NewWithRows(t, Module.Specs, handlers())
	for _, step := range [][2]string{
		{"VADD v VALUES 2 1 2 a", "vadd:v"},
		{"VADD v VALUES 2 1 2 a", ""},
		{"VADD v VALUES 2 2 1 a", "vadd:v"},
		{"VADD v VALUES 2 2 1 a SETATTR 1", "vadd:v"},
		{"VSETATTR v a 1", ""},
		{"VSETATTR v a 2", "vsetattr:v"},
		{"VADD v VALUES 1 1 a", ""},
		{"VADD w REDUCE 8200 FP32 " + strings.Repeat("1111", 8200) + " a", ""},
		{"VREM v b", ""},
		{"VREM v a", "vrem:v del:v"},
	} {
		r.Line(step[0])
		if strings.Join(r.Events(), " ") != step[1] || (len(r.Effects()) > 0) != (step[1] != "") {
			t.Errorf("%.40s: events %v, %d effects; want events %q, and effects only with events",
				step[0], r.Events(), len(r.Effects()), step[1])
		}
	}
}

// unrationed is a value.Builder without a memory limit, as when loading an RDB file.
type unrationed struct {
	value.Builder
	heap *offheap.Heap
}

func (b unrationed) Heap() *offheap.Heap { return b.heap }

func (b unrationed) Value(kind dict.Kind, word uint64) { value.Discard(b.heap, kind, word) }

func TestOnlyRestoreRefusesASparseGraph(t *testing.T) {
	m := newModelled(t, 0)
	for i := range 100 {
		m.Line(fmt.Sprint("VADD v ", m.vector(), " e", i, " M 4096 EF 16"))
	}
	payload := m.Ask(t, "DUMP", "v").Text
	for limit, refused := range map[int64]bool{1 << 20: true, math.MaxInt64: false} {
		m.Ctx.Settings.MaxBulk = limit
		if reply := m.Ask(t, "RESTORE", "w", "0", payload, "REPLACE"); reply.IsError() != refused {
			t.Errorf("limit %d: got %s, want refused = %v", limit, reply.Text, refused)
		}
	}
	_, err := value.Load(payload[0], rdb.NewBytesReader([]byte(payload[1:])), unrationed{heap: m.Object("v").Heap})
	testkit.NoError(t, err)
}
