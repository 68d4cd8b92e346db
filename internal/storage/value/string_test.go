package value

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

const noExpiry = -1

// newObject returns a record that lives until the test ends. The caller fills its value.
func newObject(t *testing.T, h *offheap.Heap, key string, shape dict.Shape) Object {
	r, _ := dict.NewRecord(h, offheap.Records, shape, []byte(key))
	o := Object{h, dict.At(h, r)}
	t.Cleanup(func() {
		o.Class().Free(o)
		h.Free(r, offheap.Records)
	})
	return o
}

// newString stores text in a record of the given kind.
func newString(t *testing.T, h *offheap.Heap, kind dict.Kind, text string) Object {
	o := newObject(t, h, "k", dict.Shape{Kind: kind, Len: len(text), Expiry: noExpiry})
	switch {
	case kind == dict.KindBlob:
		PutBlob(o.Rec.Value(), h.Clone([]byte(text)), len(text))
	case o.Rec.IsInt():
		n, _ := strconv.ParseInt(text, 10, 64)
		dict.PutInt(o.Rec.Value(), n)
	default:
		copy(o.Rec.Value(), text)
	}
	return o
}

// loaded is a Builder that keeps what it gets.
type loaded struct {
	heap *offheap.Heap
	text string
	word uint64
}

func (l *loaded) String(b []byte)                { l.text = string(b) }
func (l *loaded) Int(n int64)                    { l.text = strconv.FormatInt(n, 10) }
func (l *loaded) Value(_ dict.Kind, word uint64) { l.word = word }
func (l *loaded) Heap() *offheap.Heap            { return l.heap }
func (l *loaded) Limits() *Limits                { return &Limits{} }
func (l *loaded) Deadline() clock.UnixMilli      { return 0 }

// request encodes a command in RESP.
func request(words ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(words))
	for _, word := range words {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
	}
	return text
}

// However a record holds a string, it must behave like the plain text.
func TestStringForms(t *testing.T) {
	for _, c := range []struct {
		kind           dict.Kind
		text, encoding string
	}{
		{dict.KindRaw, "", "embstr"},
		{dict.KindRaw, "a\x00\r\n", "embstr"},
		{dict.KindLoose, "007", "raw"},
		{dict.KindInt8, "-128", "int"},
		{dict.KindInt24, "100000", "int"},
		{dict.KindInt64, strconv.FormatInt(math.MinInt64, 10), "int"},
		{dict.KindBlob, strings.Repeat("blob", MaxInline), "raw"},
	} {
		h := heaptest.New(t)
		o := newString(t, h, c.kind, c.text)
		class := o.Class()
		expect := func(what string, got, want any) {
			t.Helper()
			if got != want {
				t.Errorf("%.20q: %s is %.60v, want %.60v", c.text, what, got, want)
			}
		}

		expect("IsString", o.IsString(), true)
		expect("the type", o.TypeName()+" "+o.CoreTypeName(), "string string")
		expect("the encoding", class.Encoding(o), c.encoding)
		expect("the text", string(o.AppendString([]byte(">"))), ">"+c.text)
		expect("the length", o.StringLen(), len(c.text))
		expect("the size outside", int64(class.Outside(o)), h.UsedFor(offheap.Values))
		expect("the command", string(class.AppendCommands(nil, []byte("k"), o)), request("SET", "k", c.text))

		var back loaded
		_, err := Load(class.RDBType(o), rdb.NewBytesReader(class.AppendRDB(nil, o, nil)), &back)
		expect("the error of Load", err, nil)
		expect("the loaded text", back.text, c.text)

		other := newObject(t, heaptest.New(t), "copy", dict.Shape{Kind: c.kind, Len: len(c.text), Expiry: noExpiry})
		class.Copy(other.Heap, other.Rec.Value(), o)
		expect("the copy", string(other.AppendString(nil)), c.text)
	}
}

// The limits are the longest values for which the peer's OBJECT ENCODING answers embstr.
func TestEmbeddedLimit(t *testing.T) {
	h := heaptest.New(t)
	for keyLen, limit := range map[int]int{1: 112, 31: 82, 32: 79} {
		for length, want := range map[int]string{limit: "embstr", limit + 1: "raw"} {
			shape := dict.Shape{Kind: dict.KindRaw, Len: length, Expiry: noExpiry}
			o := newObject(t, h, strings.Repeat("k", keyLen), shape)
			if got := o.Class().Encoding(o); got != want {
				t.Errorf("with a key of %d bytes, %d bytes are %s, want %s", keyLen, length, got, want)
			}
		}
	}
}

func TestLoadRefuses(t *testing.T) {
	const unknownType = 200
	if known, err := Load(unknownType, rdb.NewBytesReader(nil), &loaded{}); known || err != nil {
		t.Errorf("Load of an unknown type = %t, %v; want false, nil", known, err)
	}
	if known, err := Load(rdb.TypeString, rdb.NewBytesReader([]byte("\x05abc")), &loaded{}); !known || err == nil {
		t.Errorf("Load of a truncated string = %t, %v; want true and an error", known, err)
	}
}

func TestDefragMovesBlobs(t *testing.T) {
	h := heaptest.New(t)
	textOf := func(i int) string { return fmt.Sprintf("%0200d", i) }

	// Seven of eight blocks are freed again, which leaves the slabs sparse.
	var objects []Object
	var gaps []offheap.Ref
	for i := range 500 {
		objects = append(objects, newString(t, h, dict.KindBlob, textOf(i)))
		for range 7 {
			gaps = append(gaps, h.Clone([]byte(textOf(0))))
		}
	}
	for _, r := range gaps {
		h.Free(r, offheap.Values)
	}

	m := &offheap.Mover{Heap: h, Budget: math.MaxInt}
	var moved int64
	for i, o := range objects {
		before, _ := o.Blob()
		if o.Defrag(m, nil) != nil || string(o.Bytes()) != textOf(i) {
			t.Fatalf("string %d after Defrag = %q, want %q and a nil cursor", i, o.Bytes(), textOf(i))
		}
		if after, _ := o.Blob(); after != before {
			moved++
		}
	}
	if moved == 0 || moved != m.Moved {
		t.Errorf("%d blocks moved and %d records changed, want equal nonzero counts", m.Moved, moved)
	}
}
