package crc64

import (
	"hash/crc64"
	"testing"

	"pgregory.net/rapid"
)

func TestCheckValues(t *testing.T) {
	p := []byte("123456789")
	if got := Checksum(p); got != 0xe9c6d914c4b8d9ca {
		t.Errorf("Checksum = %#x, want 0xe9c6d914c4b8d9ca", got)
	}
}

// TestCRC64Model compares with the standard library's CRC, which inverts
// before and after.
func TestCRC64Model(t *testing.T) {
	table := crc64.MakeTable(jones)
	rapid.Check(t, func(t *rapid.T) {
		crc := rapid.Uint64().Draw(t, "crc")
		p := rapid.SliceOfN(rapid.Byte(), 0, 200).Draw(t, "p")
		cut := rapid.IntRange(0, len(p)).Draw(t, "cut")
		want := ^crc64.Update(^crc, table, p)
		if got := Update(Update(crc, p[:cut]), p[cut:]); got != want {
			t.Fatalf("got %#x, want %#x", got, want)
		}
	})
}

// TestAllLengths covers both methods, every remainder of a block, and every alignment.
func TestAllLengths(t *testing.T) {
	table, data := crc64.MakeTable(jones), make([]byte, 1000)
	for i := range data {
		data[i] = byte(i * i / 7)
	}
	crc := uint64(0)
	for i := range data {
		want := ^crc64.Update(^crc, table, data[i:])
		if Update(crc, data[i:]) != want || updateByTables(crc, data[i:]) != want {
			t.Fatalf("wrong checksum of %d bytes", len(data)-i)
		}
		crc = want
	}
}

func TestAllocs(t *testing.T) {
	key := []byte("user:{1000}:profile")
	if n := testing.AllocsPerRun(100, func() { _ = Checksum(key) }); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

func BenchmarkCRC64(b *testing.B) {
	p := make([]byte, 64<<10)
	b.SetBytes(int64(len(p)))
	for b.Loop() {
		_ = Checksum(p)
	}
}
