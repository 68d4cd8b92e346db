package value

import (
	"math"
	"slices"
	"testing"

	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

// note is a module type for these tests: a text of noteLen bytes in one block.
type note struct {
	heap *offheap.Heap
	root offheap.Ref
}

const (
	noteName = "test-note"
	noteText = "sixteen letters."
	noteLen  = len(noteText)
	noteKind = KindJSON // no real type is linked into the test
)

var noteID = rdb.NewModuleID(noteName, 1)

func (n note) text() []byte                     { return n.heap.Space().Bytes(n.root, noteLen) }
func (n note) Size() int                        { return n.heap.Size(n.root) }
func (n note) Effort() int                      { return 1 }
func (n note) Copy(h *offheap.Heap) offheap.Ref { return h.Clone(n.text()) }

// FreeSome needs two calls, as a large value would.
func (n note) FreeSome(int) (done bool) {
	if n.text()[0] != 0 {
		n.text()[0] = 0
		return false
	}
	n.heap.Free(n.root, offheap.Values)
	return true
}

// Defrag needs three calls.
func (n note) Defrag(_ *offheap.Mover, from int) (next int, done bool) { return from + 1, from == 2 }

func init() {
	class := &Class{Name: noteName}
	class.AppendRDB = func(dst []byte, o Object, _ *rdb.Compressor) []byte {
		return append(dst, encodeNote(noteID, string(note{o.Heap, o.Root()}.text()))...)
	}
	RegisterStructure(class, noteKind, func(h *offheap.Heap, root offheap.Ref) note { return note{h, root} })
	RegisterModuleLoader(noteName, noteID.Version(), func(r *rdb.ModuleReader, b Builder) {
		var root offheap.Ref
		text := r.String()
		if r.Err() == nil {
			root = b.Heap().Clone(text)
		}
		FinishLoad(r, b, noteKind, root)
	})
}

func encodeNote(id rdb.ModuleID, parts ...string) []byte {
	w := rdb.BeginModule(nil, id, nil)
	for _, part := range parts {
		w.String([]byte(part))
	}
	return w.End()
}

// restoreOf is the command that gives the key k a module's value.
func restoreOf(encoded []byte) string {
	payload := rdb.AppendDumpFooter(slices.Concat([]byte{rdb.TypeModule2}, encoded), 0)
	return request("RESTORE", "k", "0", string(payload), "REPLACE")
}

func newNote(t *testing.T) Object {
	h := heaptest.New(t)
	o := newObject(t, h, "k", dict.Shape{Kind: noteKind, Expiry: noExpiry})
	o.Rec.SetWord(noteKind, uint64(h.Clone([]byte(noteText))))
	return o
}

func TestModuleClass(t *testing.T) {
	o := newNote(t)
	class := o.Class()
	names := []string{o.TypeName(), o.CoreTypeName(), class.Encoding(o)}
	if !slices.Equal(names, []string{noteName, "module", "raw"}) || !slices.Contains(TypeNames(), noteName) {
		t.Errorf("names = %q, TypeNames = %q; want [%s module raw], with the first listed",
			names, TypeNames(), noteName)
	}
	if o.IsString() || o.Table() != nil || o.HasTags() || class.RDBType(o) != rdb.TypeModule2 {
		t.Error("the module value reports being a string, a table, tags or a non-module RDB type")
	}
	if got, want := int64(class.Outside(o)), o.Heap.UsedFor(offheap.Values); got != want {
		t.Errorf("Outside = %d, want %d", got, want)
	}
	if got := class.AppendCommands(nil, []byte("k"), o); string(got) != restoreOf(encodeNote(noteID, noteText)) {
		t.Errorf("AppendCommands = %q, want %q", got, restoreOf(encodeNote(noteID, noteText)))
	}

	other := newObject(t, heaptest.New(t), "copy", dict.Shape{Kind: noteKind, Expiry: noExpiry})
	class.Copy(other.Heap, other.Rec.Value(), o)
	if got := (note{other.Heap, other.Root()}).text(); string(got) != noteText {
		t.Errorf("the copy holds %q, want %q", got, noteText)
	}
}

func TestDefragResumesOnlyFromItsOwnCursor(t *testing.T) {
	o := newNote(t)
	m := &offheap.Mover{Heap: o.Heap, Budget: math.MaxInt}
	type otherType struct{}
	for _, start := range []any{nil, 2, cursorOf[otherType, int]{2}} {
		calls := 1
		for cursor := o.Defrag(m, start); cursor != nil && calls < 10; calls++ {
			cursor = o.Defrag(m, cursor)
		}
		if calls != 3 {
			t.Errorf("from the cursor %#v, Defrag takes %d calls, want 3", start, calls)
		}
	}
}

// The test heap reports any blocks that a failed load leaks.
func TestLoadModule(t *testing.T) {
	whole := encodeNote(noteID, noteText)
	for name, c := range map[string]struct {
		encoded []byte
		loads   bool
	}{
		"latest version": {whole, true},
		"older version":  {encodeNote(rdb.NewModuleID(noteName, 0), noteText), true},
		"newer version":  {encodeNote(rdb.NewModuleID(noteName, 2), noteText), false},
		"other type":     {encodeNote(rdb.NewModuleID("test-else", 1), noteText), false},
		"no part":        {encodeNote(noteID), false},
		"extra part":     {encodeNote(noteID, noteText, "more"), false},
		"no end":         {whole[:len(whole)-1], false},
	} {
		t.Run(name, func(t *testing.T) {
			b := &loaded{heap: heaptest.New(t)}
			_, err := Load(rdb.TypeModule2, rdb.NewBytesReader(c.encoded), b)
			if (err == nil) != c.loads || (b.word != 0) != c.loads {
				t.Fatalf("Load gave word %#x and error %v, want success: %t", b.word, err, c.loads)
			}
			if !c.loads {
				return
			}
			if got := (note{b.heap, offheap.Ref(b.word)}).text(); string(got) != noteText {
				t.Errorf("the note holds %q, want %q", got, noteText)
			}
			Discard(b.heap, noteKind, b.word)
		})
	}
}

// queue is a PartSource that writes one string per call.
type queue []string

func (q *queue) Take(w *rdb.ModuleWriter, _ *offheap.Heap, _ int) (done bool) {
	w.String([]byte((*q)[0]))
	*q = (*q)[1:]
	return len(*q) == 0
}

// Saving in parts must give the same bytes as saving in one go.
func TestSaveInParts(t *testing.T) {
	whole := encodeNote(noteID, "a", "b", "c")
	var file, commands []byte
	asRDB := SaveInParts(noteID, &queue{"a", "b", "c"})
	asCommands := SaveInParts(noteID, &queue{"a", "b", "c"})
	skipped := SaveInParts(noteID, &queue{"a", "b", "c"})
	for _, last := range []bool{false, false, true} {
		done := [3]bool{asRDB.TakeRDB(nil, 1), asCommands.TakeCommands(nil, nil, 1), skipped.Skip(nil, 1)}
		if done != [3]bool{last, last, last} {
			t.Fatalf("done is %t, want %t", done, last)
		}
		file = asRDB.AppendRDB(file, nil)
		commands = asCommands.AppendCommands(commands, []byte("k"))
	}

	if !slices.Equal(file, whole) {
		t.Errorf("the file holds %q, want %q", file, whole)
	}
	if want := restoreOf(whole); string(commands) != want {
		t.Errorf("the commands are %q, want %q", commands, want)
	}
}
