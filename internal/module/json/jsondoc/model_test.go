package jsondoc

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// model is a value as an ordinary tree.
type model struct {
	kind     Kind
	scalar   string // as text, but a string without quotes
	names    []string
	children []*model
}

func (m *model) appendText(dst []byte) []byte {
	brackets := "[]"
	switch m.kind {
	case String:
		return append(append(append(dst, '"'), m.scalar...), '"')
	case Object:
		brackets = "{}"
	case Null:
		return append(dst, m.scalar...)
	}
	dst = append(dst, brackets[0])
	for i, child := range m.children {
		if i > 0 {
			dst = append(dst, ',')
		}
		if m.kind == Object {
			dst = append(dst, `"`+m.names[i]+`":`...)
		}
		dst = child.appendText(dst)
	}
	return append(dst, brackets[1])
}

// trial applies the same random edits to a document and a model.
type trial struct {
	t        *testing.T
	chance   *rng.Source
	heap     *offheap.Heap
	editor   Editor
	root     *model
	names    int
	snapshot *Snapshot
	frozen   string
	cursor   DefragCursor
}

func (r *trial) below(n int) int { return int(r.chance.Uint64n(uint64(n))) }

// length is mostly small, and sometimes close to where the form changes, or far beyond.
func (r *trial) length() int {
	return [16]int{120, 250, maxInline - 15, 3 * splitSize}[r.below(16)] + r.below(16)
}

func (r *trial) name() string {
	r.names++
	return strconv.Itoa(r.names) + strings.Repeat("n", r.length()*(r.below(8)/7))
}

func (r *trial) make(size int) *model {
	if size <= 1 {
		if r.below(4) == 0 {
			return &model{kind: String, scalar: strings.Repeat("s", r.length())}
		}
		integer := strconv.Itoa(r.below(100) << r.below(24))
		scalars := []string{"null", "true", "false", "0.1", "1.5", integer, "-5000000000"}
		return &model{kind: Null, scalar: scalars[r.below(len(scalars))]}
	}
	m := &model{kind: Array + Kind(r.below(2))}
	n := r.below([]int{5, size}[r.below(2)])
	for range n {
		m.names, m.children = append(m.names, r.name()), append(m.children, r.make(size/(n+1)))
	}
	return m
}

func mustParse(t testing.TB, text string) Value {
	t.Helper()
	v, err := new(Parser).Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func (r *trial) fresh() (*model, Value) {
	m := r.make([]int{1, 1, 1, 1, 8, 8, 100}[r.below(7)])
	return m, mustParse(r.t, string(m.appendText(nil)))
}

func (r *trial) edit() {
	var place Place
	m, e := r.root, &r.editor
	for len(m.children) > 0 && r.below(2) > 0 {
		i := r.below(len(m.children))
		m, place = m.children[i], append(place, int32(i))
	}
	e.Open(e.Doc)
	added, v := r.fresh()
	n := len(m.children)
	switch i, choice := r.below(n+1), r.below(100); {
	case m.kind == String && choice < 70:
		more := strings.Repeat("m", r.length())
		m.scalar += more
		e.AppendString(place, []byte(more))
	case !m.kind.IsContainer() || choice < len(place):
		*m = *added
		e.Replace(place, v)
	case choice < 2*len(place):
		*m = model{kind: m.kind}
		e.Clear(place)
	case m.kind == Array && choice < 60:
		second, w := r.fresh()
		m.children = slices.Insert(m.children, i, added, second)
		e.Insert(place, i, []Value{v, w})
	case m.kind == Array:
		to := i + r.below(n-i+1)>>r.below(4)
		m.children = slices.Delete(m.children, i, to)
		e.Delete(place, i, to)
	case choice < 45 || i == n:
		m.names, m.children = append(m.names, r.name()), append(m.children, added)
		e.AddMember(place, []byte(m.names[n]), v)
	default:
		m.names[i], m.children[i] = m.names[n-1], m.children[n-1]
		m.names, m.children = m.names[:n-1], m.children[:n-1]
		e.RemoveMember(place, i)
	}
}

func (r *trial) checkLookups(v Value, m *model) {
	for i, child := range m.children {
		if m.kind == Object {
			if _, at := v.Find([]byte(m.names[i])); at != i {
				r.t.Fatalf("member %d is found at %d", i, at)
			}
		}
		r.checkLookups(v.Child(i), child)
	}
	if len(v.item) > maxInline || v.item[0] == tagTable && v.index().count() != v.Len() {
		r.t.Fatalf("an item of %d bytes with tag %d is malformed", len(v.item), v.item[0])
	}
}

func printInParts(v Value) string {
	var p Printer
	var text []byte
	p.Start(v, 0)
	for done := false; !done; {
		text, done = p.Append(text, 100)
	}
	return string(text)
}

func free(d Doc) {
	for done := false; !done; {
		done = d.FreeSome(9)
	}
}

// check compares everything, and then starts or ends a snapshot.
func (r *trial) check() {
	d, want := r.editor.Doc, string(r.root.appendText(nil))
	copied := Doc{Heap: r.heap, Ref: d.Copy(r.heap)}
	if string(d.Root().AppendText(nil)) != want || !copied.Root().Equal(mustParse(r.t, want)) {
		r.t.Fatal("the document or its copy differs from the model")
	}
	free(copied)
	r.checkLookups(d.Root(), r.root)
	r.checkFlat(want)
	if r.snapshot == nil {
		r.cursor, _ = d.Defrag(&offheap.Mover{Heap: r.heap, Budget: 200}, r.cursor)
		r.snapshot, r.frozen = d.Freeze(), want
	} else {
		r.thaw()
	}
}

// checkFlat makes the document flat, and a document of that again.
func (r *trial) checkFlat(want string) {
	flat, ok := r.editor.Doc.Root().AppendFlat([]byte("head"))
	if !ok {
		return // covered by TestLongContainersAreNotFlat
	}
	v := FromFlat(flat[len("head"):])
	restored := new(Editor).New(r.heap, v)
	defer free(restored)
	r.checkLookups(restored.Root(), r.root)
	if !v.Equal(mustParse(r.t, want)) || string(restored.Root().AppendText(nil)) != want {
		r.t.Fatal("the flat form or the document made of it differs from the model")
	}
}

func TestLongContainersAreNotFlat(t *testing.T) {
	for members, want := range map[int]bool{maxFlatItems / 2: true, maxFlatItems/2 + 1: false} {
		if _, ok := largeObject(t, members).Doc.Root().AppendFlat(nil); ok != want {
			t.Errorf("AppendFlat of an object with %d members: ok = %v, want %v", members, ok, want)
		}
	}
}

func (r *trial) thaw() {
	if r.snapshot != nil && printInParts(r.snapshot.Root) != r.frozen {
		r.t.Fatal("the snapshot has changed")
	}
	for r.snapshot != nil && !r.snapshot.Release(r.heap, 30) {
		r.edit()
	}
	r.snapshot = nil
	if int64(r.editor.Doc.Size()) != r.heap.Used() {
		r.t.Fatalf("the document counts %d bytes, the heap %d", r.editor.Doc.Size(), r.heap.Used())
	}
}

func FuzzEdits(f *testing.F) {
	for seed := range uint64(12) {
		if testkit.All() || seed%3 == 2 || seed == 0 {
			f.Add(seed, uint8(seed*seed*2))
		}
	}
	f.Fuzz(func(t *testing.T, seed uint64, size uint8) {
		r := &trial{t: t, chance: rng.New(seed), heap: heaptest.New(t)}
		r.heap.Saving = func(unsafe.Pointer) any { return r.snapshot }
		r.root = r.make(20 * int(size))
		r.editor.New(r.heap, mustParse(t, string(r.root.appendText(nil))))
		for i := range 300 {
			r.edit()
			if i%30 == 0 {
				r.check()
			}
		}
		r.thaw()
		free(r.editor.Doc)
	})
}

const manyMembers = 20_000 // enough for three levels of nodes

func largeObject(t *testing.T, members int) *Editor {
	var text []byte
	for i := range members {
		text = fmt.Appendf(text, `,"member%d":[%d,"some text"]`, i, i)
	}
	e := &Editor{}
	e.New(heaptest.New(t), mustParse(t, "{"+string(text[1:])+"}"))
	t.Cleanup(func() { free(e.Doc) })
	return e
}

// Under a snapshot, every block that an edit writes is a new one, so they can be counted.
func TestEditsTouchFewBlocks(t *testing.T) {
	e, one := largeObject(t, manyMembers), mustParse(t, "1")
	for name, edit := range map[string]func(){
		"Replace":      func() { e.Replace(Place{500, 0}, one) },
		"Insert":       func() { e.Insert(Place{12_000}, 1, []Value{one}) },
		"AddMember":    func() { e.AddMember(nil, []byte("new"), one) },
		"RemoveMember": func() { e.RemoveMember(nil, 7) },
	} {
		s := e.Doc.Freeze()
		e.Doc.Heap.Saving = func(unsafe.Pointer) any { return s }
		e.Open(e.Doc)
		edit()
		if len(s.fresh) == 0 || len(s.fresh) > 24 || !s.Release(e.Doc.Heap, 24) {
			t.Errorf("%s wrote %d blocks of a %d-byte document, want 1 to 24 written and at most 24 retired",
				name, len(s.fresh), e.Doc.Size())
		}
	}
}

func TestLargeObjectShrinks(t *testing.T) {
	members := manyMembers
	if testkit.All() {
		members = 100_000
	}
	e := largeObject(t, members)
	for i := range members - 10 {
		n := i * 7919 % members
		v, at := e.Doc.Root().Find(fmt.Append(nil, "member", n))
		if at < 0 || v.Child(0).Int() != int64(n) {
			t.Fatalf("member %d is lost", n)
		}
		e.RemoveMember(nil, at)
	}
	if size := e.Doc.Size(); size > splitSize {
		t.Errorf("ten members take %d bytes, want at most %d", size, splitSize)
	}
}

func TestNamesWithTheSameHash(t *testing.T) {
	var first, second []byte
	seen := map[uint64]int{}
	for i := 0; first == nil; i++ {
		name := strconv.AppendInt(nil, int64(i), 10)
		if earlier, ok := seen[keyOf(name, 0)]; ok {
			first, second = []byte(strconv.Itoa(earlier)), name
		}
		seen[keyOf(name, 0)] = i
	}
	e := largeObject(t, 100)
	wantAt := func(name []byte, want int) {
		t.Helper()
		if _, at := e.Doc.Root().Find(name); at != want {
			t.Errorf("%s is at %d, want %d", name, at, want)
		}
	}

	e.AddMember(nil, first, mustParse(t, "1"))
	wantAt(second, -1)
	e.AddMember(nil, second, mustParse(t, "2"))
	wantAt(first, 100)
	wantAt(second, 101)
	e.RemoveMember(nil, 100)
	wantAt(first, -1)
	wantAt(second, 100)
}

// The cases follow the rules of RFC 7396.
func TestMerge(t *testing.T) {
	h := heaptest.New(t)
	for _, c := range []struct{ target, patch, want string }{
		{`{"x":1,"y":2}`, `{"x":null,"z":null,"y":3}`, `{"y":3}`},
		{`{"x":[1,2]}`, `{"x":[null]}`, `{"x":[null]}`},
		{`{"x":{"y":1}}`, `{"x":{"z":2},"w":4}`, `{"x":{"y":1,"z":2},"w":4}`},
		{`[1]`, `{"x":{"y":null,"z":{"w":null}}}`, `{"x":{"z":{}}}`},
		{`{"x":1}`, `null`, `null`},
	} {
		var e Editor
		e.New(h, mustParse(t, c.target))
		e.Merge(nil, mustParse(t, c.patch))
		if got := string(e.Doc.Root().AppendText(nil)); got != c.want {
			t.Errorf("%s with %s: got %s, want %s", c.target, c.patch, got, c.want)
		}
		free(e.Doc)
	}
}

// This is the example in the package comment.
func TestLayout(t *testing.T) {
	want := []byte{tagObject8, 8, 2, 1, 'a', tagArray8, 3, 2, tagInt8, 1, tagTrue}
	if got := mustParse(t, `{"a":[1,true]}`).item; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDefragVisitsEveryBlock(t *testing.T) {
	e := largeObject(t, manyMembers)
	whole := offheap.Mover{Heap: e.Doc.Heap, Budget: 1 << 30}
	e.Doc.Defrag(&whole, nil)
	m, calls := offheap.Mover{Heap: e.Doc.Heap}, int64(1)
	for at, done := e.Doc.Defrag(&m, nil); !done; at, done = e.Doc.Defrag(&m, at) {
		m.Budget = 100
		calls++
	}
	// Each call offers the blocks on the way to its cursor again.
	if extra := m.Moved + m.Stayed - whole.Moved - whole.Stayed; calls < 10 || extra < 0 || extra > 4*calls {
		t.Errorf("%d calls visited %d extra blocks, want at least 10 calls and 0 to 4 extra each", calls, extra)
	}
}
