package feed

import (
	"bytes"
	"runtime"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/bigbuf"
)

// TestUnitsOfAllSizes checks that a reader gets the same RESP bytes whether arguments were copied or shared, and that
// no buffer leaks.
func TestUnitsOfAllSizes(t *testing.T) {
	sizes := []int{0, 5, 100e3, partMin - 1, partMin, 600e3}
	f, src, before := New(0), rng.New(1), bigbuf.InUse()
	r, _ := f.Tail()
	var u Unit
	for db := range 40 {
		want := AppendSelect(nil, db)
		for range 1 + db%3 {
			var args [][]byte
			for range 1 + src.Uint64n(4) {
				args = append(args, bytes.Repeat([]byte{byte(src.Uint64())}, sizes[src.Uint64n(6)]))
			}
			var c Commands
			c.Add(nil, args...)
			u.Extend(db, 1).AddAll(&c)
			c.Reset()
			want = resp.AppendCommand(want, args...)
		}
		if u.Count() > 1 {
			want = slices.Concat([]byte(Multi), want, []byte(Exec))
		}
		if got := slices.Concat(r.Views(nil, f.AppendUnit(&u))...); !bytes.Equal(got, want) {
			t.Fatalf("unit %d differs: %d bytes, want %d", db, len(got), len(want))
		}
		r.Advance(len(want))
	}
	u.Extend(0, 1).Add(nil, make([]byte, 3*partMin))
	f.AppendUnit(&u) // this unit is never read
	r.Close()
	if bigbuf.InUse() != before {
		t.Errorf("%d buffers leaked, want 0", bigbuf.InUse()-before)
	}
}

func TestUnitLeavesItsLastDatabaseSelected(t *testing.T) {
	f := New(0)
	r, _ := f.Tail()
	defer r.Close()
	var u Unit
	for _, dbs := range [][]int{{1, 2}, {2}, {2, 1}, {2}} {
		for _, db := range dbs {
			u.Extend(db, 1).Add(nil, []byte("FLUSHDB"))
		}
		f.AppendUnit(&u)
	}
	one, two, flush := string(AppendSelect(nil, 1)), string(AppendSelect(nil, 2)), "*1\r\n$7\r\nFLUSHDB\r\n"
	want := Multi + one + flush + two + flush + Exec + flush + Multi + flush + one + flush + Exec + two + flush
	if got := string(slices.Concat(r.Views(nil, f.End())...)); got != want {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestLargeUnitIsNotCopiedIntoChunks(t *testing.T) {
	f := New(0)
	r, _ := f.Tail()
	defer r.Close()
	var u Unit
	for range 40 {
		u.Extend(0, 1).Add(nil, []byte("SET"), []byte("k"), make([]byte, partMin))
	}
	f.AppendUnit(&u)
	copies := 0
	for c := f.head; c != nil; c = c.next {
		if c.held == nil {
			copies++
		}
	}
	if copies > 2 {
		t.Errorf("the unit fills %d chunks of the feed's own, want only its beginning and its end", copies)
	}
}

// Nobody asks for the memory that AppendUnit takes, so a copy could break a container's limit.
func TestLargeUnitIsNotCopiedToTheHeap(t *testing.T) {
	const commands, size = 2000, 8000
	f, value := New(0), make([]byte, size)
	r, _ := f.Tail()
	defer r.Close()
	var u Unit
	for range commands {
		u.Extend(0, 1).Add(nil, []byte("SET"), []byte("k"), value)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f.AppendUnit(&u)
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > commands*size/10 {
		t.Errorf("a unit of %d bytes has allocated %d, want less than a tenth", commands*size, got)
	}
}
