package lzf

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// reference holds strings and their compressed form as a real server writes it.
var reference = []struct{ plain, packed string }{
	{strings.Repeat("a", 21), "016161e00a00"},
	{strings.Repeat("a", 63), "016161e03200016161"},
	{strings.Repeat("a", 64), "016161e03300016161"},
	{strings.Repeat("abc", 100), "0361626361e0ff02e11507016263"},
}

func TestReferenceBytes(t *testing.T) {
	var c Compressor
	for _, r := range reference {
		got, ok := c.Append(nil, []byte(r.plain), len(r.plain)-4)
		if !ok || hex.EncodeToString(got) != r.packed {
			t.Errorf("%d bytes of %.3s: got %x, want %s", len(r.plain), r.plain, got, r.packed)
		}
	}
}

// repetitive draws strings that compress: pieces of a small alphabet, repeated.
func repetitive(t *rapid.T) []byte {
	var out []byte
	for range rapid.IntRange(0, 40).Draw(t, "pieces") {
		piece := rapid.SliceOfN(rapid.ByteRange('a', 'd'), 1, 12).Draw(t, "piece")
		out = append(out, bytes.Repeat(piece, rapid.IntRange(1, 90).Draw(t, "times"))...)
	}
	return out
}

func TestRoundTrip(t *testing.T) {
	var c Compressor
	rapid.Check(t, func(t *rapid.T) {
		src := repetitive(t)
		maxLen := rapid.IntRange(0, len(src)+10).Draw(t, "maxLen")
		packed, ok := c.Append([]byte("head"), src, maxLen)
		if string(packed[:4]) != "head" || len(packed)-4 > max(maxLen, 0) || (!ok && len(packed) != 4) {
			t.Fatalf("appended %d bytes, ok %v; want at most %d, or none if not ok", len(packed)-4, ok, maxLen)
		}
		if !ok {
			return
		}
		plain, err := Append([]byte("x"), packed[4:], len(src))
		if err != nil || !bytes.Equal(plain[1:], src) || plain[0] != 'x' {
			t.Fatalf("round trip of %q through %x: %q, %v", src, packed[4:], plain, err)
		}
	})
}

// TestStaleTable proves that what earlier strings left in the table changes
// nothing, also where base wraps around.
func TestStaleTable(t *testing.T) {
	var used Compressor
	rapid.Check(t, func(t *rapid.T) {
		src := repetitive(t)
		var fresh Compressor
		want, wantOK := fresh.Append(nil, src, len(src))
		if rapid.Bool().Draw(t, "wrap") {
			used.base = ^uint32(0) - uint32(rapid.IntRange(0, 2*len(src)).Draw(t, "left"))
			clear(used.table[:])
		}
		got, ok := used.Append(nil, src, len(src))
		if ok != wantOK || !bytes.Equal(got, want) {
			t.Fatalf("used table: %x %v, fresh table: %x %v", got, ok, want, wantOK)
		}
	})
}

func TestDamaged(t *testing.T) {
	for _, c := range []struct {
		name, packed string
		n            int
	}{
		{"literals cut off", "0361", 4},
		{"repeat without distance", "006120", 4},
		{"long repeat without length", "0061e0", 4},
		{"long repeat without distance", "0061e000", 10},
		{"back beyond the start", "00612001", 4},
		{"shorter than promised", "0061", 2},
		{"longer than promised", "026162", 2},
		{"control byte left over", "02616263", 2},
		{"huge promise", "0061", 1 << 60},
		{"negative promise", "0061", -1},
	} {
		packed, err := hex.DecodeString(c.packed)
		if err != nil {
			t.Fatal(err)
		}
		for _, dst := range [][]byte{[]byte("keep")[:4:4], append(make([]byte, 0, 64), "keep"...)} {
			if out, err := Append(dst, packed, c.n); err != ErrCorrupt || string(out) != "keep" {
				t.Errorf("%s: got %q, %v, want dst unchanged and ErrCorrupt", c.name, out, err)
			}
		}
	}
	if out, err := Append(nil, nil, 0); err != nil || len(out) != 0 {
		t.Errorf("empty input: got %q, %v, want no output and no error", out, err)
	}
}

// TestAgainstBytewiseCopies decodes instructions that no compressor would choose, whole and in two pieces.
func TestAgainstBytewiseCopies(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		packed, want, valid := []byte{0, 'a'}, []byte{'a'}, true
		for range rapid.IntRange(20, 100).Draw(t, "instructions") {
			if rapid.Bool().Draw(t, "literal") {
				text := rapid.SliceOfN(rapid.Byte(), 1, maxLiteral).Draw(t, "text")
				packed = append(append(packed, byte(len(text)-1)), text...)
				want = append(want, text...)
				continue
			}
			n := rapid.IntRange(minRepeat, maxRepeat).Draw(t, "length")
			distance := rapid.IntRange(1, min(len(want)+1, maxDistance)).Draw(t, "distance")
			valid = valid && distance <= len(want)
			packed = append(packed, byte(min(n-2, 7)<<5|(distance-1)>>8))
			if n >= 9 {
				packed = append(packed, byte(n-9))
			}
			packed = append(packed, byte(distance-1))
			for range n {
				want = append(want, want[max(len(want)-distance, 0)])
			}
		}
		got, err := Append(make([]byte, 0, len(want)), packed, len(want))
		if valid != (err == nil) || valid && !bytes.Equal(got, want) {
			t.Fatalf("got %x, %v, want %x", got, err, want)
		}
		got = make([]byte, len(want))
		used, to := Continue(got, 0, packed[:rapid.IntRange(0, len(packed)).Draw(t, "cut")])
		Continue(got, to, packed[used:])
		if valid && !bytes.Equal(got, want) {
			t.Fatalf("in pieces: got %x, want %x", got, want)
		}
	})
}

func TestAllocs(t *testing.T) {
	var c Compressor
	src := bytes.Repeat([]byte("hello world, "), 20)
	packed := make([]byte, 0, 512)
	plain := make([]byte, 0, 512)
	if n := testing.AllocsPerRun(100, func() {
		packed, _ = c.Append(packed[:0], src, len(src)-4)
		plain, _ = Append(plain[:0], packed, len(src))
	}); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

func FuzzAppend(f *testing.F) {
	for _, r := range reference {
		packed, _ := hex.DecodeString(r.packed)
		f.Add(packed, len(r.plain))
	}
	f.Fuzz(func(t *testing.T, packed []byte, n int) {
		out, err := Append(nil, packed, n)
		if inPlace, err2 := Append(make([]byte, 0, 4096), packed, n); err2 != err || !bytes.Equal(inPlace, out) {
			t.Fatalf("with spare capacity: %x, %v; want as without: %x, %v", inPlace, err2, out, err)
		}
		if err == nil && len(out) != n {
			t.Fatalf("got %d bytes, want %d", len(out), n)
		}
		if len(out) > MaxRatio*len(packed) {
			t.Fatalf("got %d bytes from %d, want a ratio of at most %d", len(out), len(packed), MaxRatio)
		}
	})
}

func BenchmarkCompress(b *testing.B) {
	var c Compressor
	src := bytes.Repeat([]byte(`{"id":12345,"name":"somebody","tags":["a","bb","ccc"]},`), 20)
	out := make([]byte, 0, len(src))
	b.SetBytes(int64(len(src)))
	for b.Loop() {
		out, _ = c.Append(out[:0], src, len(src)-4)
	}
}

func BenchmarkDecompress(b *testing.B) {
	var c Compressor
	src := bytes.Repeat([]byte(`{"id":12345,"name":"somebody","tags":["a","bb","ccc"]},`), 20)
	packed, _ := c.Append(nil, src, len(src))
	out := make([]byte, 0, len(src))
	b.SetBytes(int64(len(src)))
	for b.Loop() {
		out, _ = Append(out[:0], packed, len(src))
	}
}

func hash3(p []byte) uint16 { return hashOf(uint32(p[0])<<16 | uint32(p[1])<<8 | uint32(p[2])) }

// naiveCompress makes the choices of the reference compressor, one byte at a time.
func naiveCompress(src []byte, maxLen int) (out []byte, ok bool) {
	seen := map[uint16]int{}
	out, control := []byte{0}, 0 // out[control] counts the open run of literals
	literal := func(b byte) {
		out = append(out, b)
		out[control] = byte(len(out) - control - 2)
		if out[control] == maxLiteral-1 {
			out, control = append(out, 0), len(out)
		}
	}
	closeRun := func() {
		if control == len(out)-1 {
			out = out[:control]
		}
	}
	pos := 0
	for pos < len(src)-2 {
		ref := seen[hash3(src[pos:])]
		seen[hash3(src[pos:])] = pos
		if ref == 0 || pos-ref > maxDistance || !bytes.Equal(src[ref:ref+3], src[pos:pos+3]) {
			literal(src[pos])
			pos++
			continue
		}
		closeRun()
		if len(out)+4 >= maxLen {
			return nil, false
		}
		n := matchLen(src, ref, pos)
		out = append(appendRepeat(out, pos-ref, n), 0)
		control, pos = len(out)-1, pos+n
		for i := pos - 2; i < pos && pos < len(src)-2; i++ {
			seen[hash3(src[i:])] = i
		}
	}
	if len(out)+3 > maxLen {
		return nil, false
	}
	for _, b := range src[pos:] {
		literal(b)
	}
	closeRun()
	return out, true
}

func TestAgainstBytewiseCompression(t *testing.T) {
	var c Compressor
	rapid.Check(t, func(t *rapid.T) {
		noise := rapid.SliceOfN(rapid.Byte(), 1, 100)
		src := slices.Concat(noise.Draw(t, "head"), repetitive(t), noise.Draw(t, "tail"))
		whole, _ := naiveCompress(src, 2*len(src)+10)
		for maxLen := max(len(whole)-3, 1); maxLen < len(whole)+6; maxLen++ {
			want, fits := naiveCompress(src, maxLen)
			if got, ok := c.Append(nil, src, maxLen); ok != fits || !bytes.Equal(got, want) {
				t.Fatalf("in %d bytes: got %x, %t, want %x, %t", maxLen, got, ok, want, fits)
			}
		}
	})
}
