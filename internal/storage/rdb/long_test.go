package rdb

import (
	"bytes"
	"errors"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
)

// longText returns incompressible bytes followed by compressible ones. noise and plain are their lengths.
func longText(noise, plain int) []byte {
	src, piece := rng.New(1), make([]byte, 20_011)
	for i := range piece {
		piece[i] = byte(src.Uint64())
	}
	return append(bytes.Repeat(piece, noise/len(piece)), bytes.Repeat(piece[:100], plain/100)...)
}

func emitted(s []byte, p *Compressor) (file []byte) {
	for l, more := NewLongString(s, p), true; more; {
		var b []byte
		b, more = l.Next()
		file = append(file, b...)
	}
	return file
}

// readBothWays reads a string into an off-heap block and onto the Go heap, and checks that the results agree.
func readBothWays(t *testing.T, file []byte) []byte {
	space, err := offheap.NewSpace(offheap.Options{Reserve: 64 << 20})
	testkit.NoError(t, err)
	defer space.Close()
	want, wantErr := NewReader(bytes.NewReader(file)).String()
	r := NewReader(bytes.NewReader(file))
	r.Borrow(space)
	got, err := r.String()
	var a, b *Error
	if errors.As(err, &a) != errors.As(wantErr, &b) || a != nil && *a != *b || a == nil && !bytes.Equal(got, want) {
		t.Fatalf("into a block: %d bytes, %v; onto the heap: %d bytes, %v", len(got), err, len(want), wantErr)
	}
	pins := space.Pins()
	r.Borrow(nil)
	if pins != 1 || space.InUse() != 0 {
		t.Fatalf("%d blocks were borrowed, %d bytes are left, want 1 and 0", pins, space.InUse())
	}
	return want
}

func TestLongStrings(t *testing.T) {
	p := new(Compressor)
	for _, c := range []struct{ noise, plain int }{{0, 2e6}, {2e6, 0}, {packedKept + 1e5, 1e6}} {
		text := longText(c.noise, c.plain)
		file := emitted(text, p)
		if len(file) < len(text) != (c.plain > 0) || !bytes.Equal(readBothWays(t, file), text) {
			t.Errorf("%+v: saved as %d bytes, want compressed = %v and the same text back", c, len(file), c.plain > 0)
		}
	}
}

func TestDamagedLongStrings(t *testing.T) {
	text := longText(1e5, 1e6)
	file := emitted(text, new(Compressor))
	readBothWays(t, file[:len(file)-1])
	readBothWays(t, emitted(text, nil)[:len(text)])
	for i := range 12 {
		for _, at := range []int{10 + i, len(file) - 1 - i} { // from the claimed length's last byte on
			file[at] ^= 0xe1
			readBothWays(t, file)
			file[at] ^= 0xe1
		}
	}
}

func TestCompressedStringsAskForRoom(t *testing.T) {
	const size, room = maxKept / 4, 3 * maxKept
	encoded := AppendString(nil, make([]byte, size), new(Compressor))
	r := NewBytesReader(bytes.Repeat(encoded, 100))
	errFull, asked := errors.New("full"), 0
	r.CheckRoom = func(n int) error {
		asked += n
		if asked > room {
			return errFull
		}
		return nil
	}
	var err error
	decoded := -size
	for ; err == nil; decoded += size {
		_, err = r.String()
	}
	if !errors.Is(err, errFull) || decoded < room || decoded >= room+maxKept {
		t.Errorf("got %v after %d bytes, want %v after about %d", err, decoded, errFull, room)
	}
}
