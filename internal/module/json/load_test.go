package json

import (
	"errors"
	"strings"
	"testing"

	"sigrun/internal/ds/dict"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

// textBuilder keeps only the text of the document that it gets.
type textBuilder struct {
	value.Builder
	heap *offheap.Heap
	text string
}

func (b *textBuilder) Heap() *offheap.Heap { return b.heap }

func (b *textBuilder) Value(kind dict.Kind, word uint64) {
	b.text = string(jsondoc.Doc{Heap: b.heap, Ref: offheap.Ref(word)}.Root().AppendText(nil))
	value.Discard(b.heap, kind, word)
}

// decode returns "" for a value that is refused.
func decode(t *testing.T, h *offheap.Heap, body []byte) string {
	b := textBuilder{heap: h}
	if _, err := value.Load(rdb.TypeModule2, rdb.NewBytesReader(body), &b); (err == nil) == (b.text == "") {
		t.Fatalf("got both or neither of a value and an error: %q, %v", b.text, err)
	}
	return b.text
}

func encode(version int, parts ...any) []byte {
	w := rdb.BeginModule(nil, rdb.NewModuleID(Name, version), nil)
	for _, part := range parts {
		switch part := part.(type) {
		case int:
			w.Int(int64(part))
		case float64:
			w.Double(part)
		case string:
			w.String([]byte(part))
		}
	}
	return w.End()
}

var encodings = []struct {
	body []byte
	want string
}{
	{
		encode(0, 32, 2, 128, "a", 64, 5, 1, 2, "x\n", 4, 2.0, 8, -7, 16, "1", 128, "b", 32, 0),
		`{"a":[null,"x\n",2.0,-7,true],"b":{}}`,
	},
	{encode(0, 16, "0"), `false`},
	{encode(2, "[1]", 0), `[1]`},
	{encode(2, "[1]", 1, "index", "path"), `[1]`},
	{encode(3, "12"), `12`},
	{encode(4, "\xa2\x61b\x85\x18\x64\x39\x03\xe7\xf4\xf5\xf6\x61a\xa0"), `{"b":[100,-1000,false,true,null],"a":{}}`},
	{
		encode(4, "\x84\xf9\xc4\x00\xf9\x00\x01\xfa\x47\xc3\x50\x00\xfb\x3f\xf1\x99\x99\x99\x99\x99\x9a"),
		`[-4.0,5.960464477539063e-8,100000.0,1.1]`,
	},
	{encode(4, "\x83\xd8\x40\x42\x01\xff\xd8\x48\x42\x01\xff\xd8\x4d\x42\x00\xff"), `[[1,255],[1,-1],[-256]]`},
	{
		encode(4, "\x84\xd8\x54\x42\x00\x3e\xd8\x55\x44\x00\x00\xc0\x3f\xda\x00\x01\x00\x00\x42\xc0\x3f\xd8\x56\x40"),
		`[[1.5],[1.5],[1.5],[]]`,
	},
	{encode(0, 3), ""},
	{encode(0, 32, 1, 2, "a", 1), ""},
	{encode(4, "\xf9\x7c\x00"), ""},
	{encode(4, "\xf7"), ""},
	{encode(4, "\x9f\x01\xff"), ""},
	{encode(4, "\x41\x00"), ""},
	{encode(4, "\x82\x01"), ""},
	{encode(4, "\xd8\x55\x41\x00"), ""},
	{encode(4, "\xa1\x01\x01"), ""},
}

func TestEncodings(t *testing.T) {
	h := heaptest.New(t)
	for _, e := range encodings {
		if got := decode(t, h, e.body); got != e.want {
			t.Errorf("%q: got %s, want %s", e.body, got, e.want)
		}
		for n := range len(e.body) {
			if got := decode(t, h, e.body[:n]); got != "" {
				t.Errorf("truncated input %q loads as %s, want an error", e.body[:n], got)
			}
		}
	}
}

// FuzzLoad: whatever loads can be saved and loaded again, and nothing leaks.
func FuzzLoad(f *testing.F) {
	for _, e := range encodings {
		f.Add(e.body)
	}
	h := heaptest.New(f)
	f.Fuzz(func(t *testing.T, body []byte) {
		if text := decode(t, h, body); text != "" && decode(t, h, appendText(nil, []byte(text), nil)) != text {
			t.Errorf("%s does not load again", text)
		}
	})
}

func TestCBORGrowthIsLimited(t *testing.T) {
	for _, in := range []string{"\x84\xf4\xf4\xf4\xf4", "\xd8\x54\x44\x01\x00\x01\x00"} {
		for spare, want := range map[int64]bool{5: false, 50: true} {
			if text, ok := cborToText([]byte(in), spare); ok != want {
				t.Errorf("cborToText(%q, %d) = %s, %v; want ok = %v", in, spare, text, ok, want)
			}
		}
	}
}

// Numbers take twice the size of their text, and strings do not.
func TestDocumentThatBeginsWithNumbersNeedsOnlyItsRealSize(t *testing.T) {
	text := "[" + strings.Repeat("0.1,", 200_000) + `"` + strings.Repeat("x", 8<<20) + `"]`
	r := rdb.NewBytesReader(encode(encodingText, text))
	r.CheckRoom = func(size int) error {
		if size > len(text)*3/2 {
			return errors.New("no room")
		}
		return nil
	}
	b := textBuilder{heap: heaptest.New(t)}
	if _, err := value.Load(rdb.TypeModule2, r, &b); err != nil || b.text != text {
		t.Errorf("got %d of %d bytes, and the error %v", len(b.text), len(text), err)
	}
}
