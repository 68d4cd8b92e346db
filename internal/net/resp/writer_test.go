package resp

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"math"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestWriter expects the bytes that a real server sends in RESP2 and RESP3.
func TestWriter(t *testing.T) {
	tests := []struct {
		name         string
		write        func(w *Writer)
		want2, want3 string // want3 is as want2 when empty
	}{
		{"ok", func(w *Writer) { w.OK() }, "+OK\r\n", ""},
		{"raw", func(w *Writer) { w.Raw(Queued) }, "+QUEUED\r\n", ""},
		{"simple", func(w *Writer) { w.SimpleString("a\r\nb") }, "+a  b\r\n", ""},
		{"error", func(w *Writer) { w.Error("ERR no") }, "-ERR no\r\n", ""},
		{"error lines", func(w *Writer) { w.Error("\r\nERR a\r\nb\n\r") }, "-  ERR a  b\r\n", ""},
		{"int", func(w *Writer) { w.Int(0); w.Int(127); w.Int(128); w.Int(-1) }, ":0\r\n:127\r\n:128\r\n:-1\r\n", ""},
		{"int max", func(w *Writer) { w.Int(math.MinInt64) }, ":-9223372036854775808\r\n", ""},
		{"bulk", func(w *Writer) { w.Bulk([]byte("a\x00b")); w.BulkString("") }, "$3\r\na\x00b\r\n$0\r\n\r\n", ""},
		{"bulk long", func(w *Writer) { w.BulkString(strings.Repeat("x", 1000)) },
			"$1000\r\n" + strings.Repeat("x", 1000) + "\r\n", ""},
		{"bulk int", func(w *Writer) { w.BulkInt(-10) }, "$3\r\n-10\r\n", ""},
		{"bulk parts", func(w *Writer) { w.BulkHeader(2); w.Raw("a"); w.RawBytes([]byte("b")); w.BulkEnd() },
			"$2\r\nab\r\n", ""},
		{"null", func(w *Writer) { w.Null() }, "$-1\r\n", "_\r\n"},
		{"null array", func(w *Writer) { w.NullArray() }, "*-1\r\n", "_\r\n"},
		{"array", func(w *Writer) { w.Array(0); w.Array(1000) }, "*0\r\n*1000\r\n", ""},
		{"map", func(w *Writer) { w.Map(3) }, "*6\r\n", "%3\r\n"},
		{"set", func(w *Writer) { w.Set(3) }, "*3\r\n", "~3\r\n"},
		{"push", func(w *Writer) { w.Push(2) }, "*2\r\n", ">2\r\n"},
		{"true", func(w *Writer) { w.Bool(true) }, ":1\r\n", "#t\r\n"},
		{"false", func(w *Writer) { w.Bool(false) }, ":0\r\n", "#f\r\n"},
		{"double", func(w *Writer) { w.Double(3.141) }, "$5\r\n3.141\r\n", ",3.141\r\n"},
		{"double inf", func(w *Writer) { w.Double(math.Inf(-1)) }, "$4\r\n-inf\r\n", ",-inf\r\n"},
		{"big number", func(w *Writer) { w.BigNumber([]byte("12")) }, "$2\r\n12\r\n", "(12\r\n"},
		{"verbatim", func(w *Writer) { w.Verbatim("txt", []byte("This is a verbatim\nstring")) },
			"$25\r\nThis is a verbatim\nstring\r\n", "=29\r\ntxt:This is a verbatim\nstring\r\n"},
		{"patched", func(w *Writer) {
			outer := w.Mark()
			w.Int(1)
			inner := w.Mark()
			w.Int(2)
			w.Int(3)
			w.PatchMap(inner, 1)
			w.PatchArray(w.Mark(), 0)
			w.PatchSet(outer, 300)
		}, "*300\r\n:1\r\n*2\r\n:2\r\n:3\r\n*0\r\n", "~300\r\n:1\r\n%1\r\n:2\r\n:3\r\n*0\r\n"},
	}
	for _, tt := range tests {
		w2, w3 := Writer{Buf: []byte("before")}, Writer{Proto3: true}
		tt.write(&w2)
		tt.write(&w3)
		if got := strings.TrimPrefix(string(w2.Buf), "before"); got != tt.want2 {
			t.Errorf("%s, version 2: got %q, want %q", tt.name, got, tt.want2)
		}
		if tt.want3 == "" {
			tt.want3 = tt.want2
		}
		if string(w3.Buf) != tt.want3 {
			t.Errorf("%s, version 3: got %q, want %q", tt.name, w3.Buf, tt.want3)
		}
	}
}

func TestUpgradeNulls(t *testing.T) {
	const earlier, text = "$-1\r\n", "$7\r\n\r\n$-1\r\n\r\n"
	w := Writer{Buf: []byte(earlier + "*5\r\n$-1\r\n" + text + "*-1\r\n:-1\r\n$0\r\n\r\n")}
	w.UpgradeNulls(len(earlier))
	if want := earlier + "*5\r\n_\r\n" + text + "_\r\n:-1\r\n$0\r\n\r\n"; string(w.Buf) != want {
		t.Errorf("got %q, want %q", w.Buf, want)
	}
}

func TestLengthen(t *testing.T) {
	const earlier, elements = "+OK\r\n", ":1\r\n:2\r\n"
	for head, want := range map[string]string{"*0\r\n": "*1\r\n", "%4\r\n": "%5\r\n", "*9\r\n": "*10\r\n"} {
		w := Writer{Buf: []byte(earlier + head + elements)}
		w.Lengthen(len(earlier))
		if string(w.Buf) != earlier+want+elements {
			t.Errorf("Lengthen of %q = %q, want %q", head, w.Buf, earlier+want+elements)
		}
	}
}

func TestWriterAllocs(t *testing.T) {
	w := Writer{Buf: make([]byte, 0, 4096)}
	val, ext := []byte("value"), []byte("text")
	allocs := testing.AllocsPerRun(100, func() {
		for _, w.Proto3 = range []bool{false, true} {
			w.Buf = w.Buf[:0]
			m := w.Mark()
			w.OK()
			w.Error("ERR no")
			w.SimpleString("fine")
			w.Int(-123456)
			w.Bulk(val)
			w.BulkString("value")
			w.BulkInt(77)
			w.Null()
			w.Map(200)
			w.Double(0.1)
			w.Bool(true)
			w.Verbatim("txt", ext)
			w.PatchArray(m, 12)
		}
	})
	if allocs != 0 {
		t.Errorf("%v allocations, want 0", allocs)
	}
}

// writeTree draws a reply from the bytes of src and writes it.
func writeTree(w *Writer, src *[]byte, depth int) {
	op, arg := byte(0), uint64(0)
	if len(*src) > 0 {
		op, *src = (*src)[0], (*src)[1:]
	}
	if len(*src) >= 8 {
		arg, *src = binary.LittleEndian.Uint64(*src), (*src)[8:]
	}
	text := (*src)[:min(int(arg%200), len(*src))]
	n := int(arg % 5)
	if depth > 4 {
		n = 0
	}
	m := w.Mark()
	switch op % 16 {
	case 0:
		w.SimpleString(string(text))
	case 1:
		w.Error("ERR " + string(text))
	case 2:
		w.Int(int64(arg) >> (op >> 4 * 4))
	case 3:
		w.Bulk(text)
	case 4:
		w.BulkInt(int64(arg))
	case 5:
		w.Null()
	case 6:
		w.NullArray()
	case 7:
		w.Bool(arg&1 == 0)
	case 8:
		w.Double(math.Float64frombits(arg))
	case 9:
		w.BigNumber([]byte("123456789012345678901234567890"))
	case 10:
		w.Verbatim("txt", text)
	case 11:
		w.Array(n)
		writeTrees(w, src, depth, n)
	case 12:
		w.Map(n)
		writeTrees(w, src, depth, 2*n)
	case 13:
		w.Set(n)
		writeTrees(w, src, depth, n)
	case 14:
		writeTrees(w, src, depth, n)
		w.PatchArray(m, n)
	case 15:
		writeTrees(w, src, depth, 2*n)
		w.PatchMap(m, n)
	}
}

func writeTrees(w *Writer, src *[]byte, depth, n int) {
	for range n {
		writeTree(w, src, depth+1)
	}
}

// FuzzWriterReader checks that testkit's strict reader parses the Writer's output as exactly one reply.
func FuzzWriterReader(f *testing.F) {
	f.Add([]byte{11, 3, 0, 0, 0, 0, 0, 0, 0, 1, 5, 0, 0, 0, 0, 0, 0, 0, 'h', 'e', 'l', 'l', 'o'}, true)
	f.Fuzz(func(t *testing.T, src []byte, proto3 bool) {
		w := Writer{Proto3: proto3}
		writeTree(&w, &src, 0)
		in := bufio.NewReader(bytes.NewReader(w.Buf))
		rep, err := testkit.ReadReply(in)
		if err != nil {
			t.Fatalf("%q: %v", w.Buf, err)
		}
		if !bytes.Equal(rep.Raw, w.Buf) {
			t.Fatalf("wrote %q, read back as %q", w.Buf, rep.Raw)
		}
		if n := in.Buffered(); n != 0 {
			t.Fatalf("%q: %d bytes left unread, want 0", w.Buf, n)
		}
	})
}

func BenchmarkWriter(b *testing.B) {
	w := Writer{Buf: make([]byte, 0, 4096)}
	val := []byte(strings.Repeat("v", 64))
	b.Run("bulk64", func(b *testing.B) {
		for b.Loop() {
			w.Buf = w.Buf[:0]
			w.Bulk(val)
		}
	})
	b.Run("ok", func(b *testing.B) {
		for b.Loop() {
			w.Buf = w.Buf[:0]
			w.OK()
		}
	})
	b.Run("int", func(b *testing.B) {
		for b.Loop() {
			w.Buf = w.Buf[:0]
			w.Int(1234567)
		}
	})
}

func TestBulkOfEverySmallLength(t *testing.T) {
	for n := range 2 * smallHeads {
		for _, room := range []int{0, smallBulkRoom, 4 * smallHeads} {
			w := Writer{Buf: make([]byte, 0, room), Limit: room}
			text := strings.Repeat("abc", n)[:n]
			w.Bulk([]byte(text))
			if want := "$" + strconv.Itoa(n) + "\r\n" + text + "\r\n"; string(w.Buf) != want {
				t.Fatalf("with room for %d bytes: %q, want %q", room, w.Buf, want)
			}
		}
	}
}

func TestBulkIntOfEverySmallValue(t *testing.T) {
	for n := -smallHeads; n < 2*smallHeads; n++ {
		for _, room := range []int{0, smallIntRoom, 4 * smallHeads} {
			w := Writer{Buf: make([]byte, 0, room), Limit: room}
			w.BulkInt(int64(n))
			text := strconv.Itoa(n)
			if want := "$" + strconv.Itoa(len(text)) + "\r\n" + text + "\r\n"; string(w.Buf) != want {
				t.Fatalf("with room for %d bytes: %q, want %q", room, w.Buf, want)
			}
		}
	}
}
