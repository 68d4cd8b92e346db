package feed

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/invariant"
	"sigrun/internal/base/rng"
)

// command encodes one command.
func command(words ...string) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "*%d\r\n", len(words))
	for _, w := range words {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
	}
	return b.Bytes()
}

// drain reads all available bytes from r, at most bite bytes at a time.
func drain(r *Reader, bite int) []byte {
	var out []byte
	for {
		v := r.View(r.feed.End())
		if len(v) == 0 {
			return out
		}
		v = v[:min(bite, len(v))]
		out = append(out, v...)
		r.Advance(len(v))
	}
}

func reader(t *testing.T, f *Feed, from uint64) *Reader {
	t.Helper()
	r, err := f.NewReader(from)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestNobodyReads(t *testing.T) {
	f := New(7)
	if f.Enabled() {
		t.Fatal("enabled without a reader")
	}
	if end := f.Append(0, command("SET", "a", "b")); end != 7 || f.End() != 7 {
		t.Fatalf("an effect that nobody reads moved the offset to %d", end)
	}
	r := reader(t, f, 7)
	if !f.Enabled() {
		t.Fatal("not enabled with a reader")
	}
	r.Close()
	if f.Enabled() || f.head != nil {
		t.Fatal("the feed is still enabled or holds chunks after its last reader closed")
	}
}

func TestSelect(t *testing.T) {
	f := New(0)
	r := reader(t, f, 0)
	set, del := command("SET", "a", "b"), command("DEL", "a")
	f.Append(0, set)
	f.Append(0, del)
	f.Append(12, set)
	if pos := f.SnapshotPos(nil); pos.DB != 12 || pos.Offset != f.End() {
		t.Fatalf("SnapshotPos = %+v, want offset %d and DB 12", pos, f.End())
	}
	f.Reselect()
	f.Append(12, del)
	f.Relay(3, append(command("SELECT", "3"), set...))
	f.Append(3, del)
	txn := append(append(append([]byte(Multi), set...), del...), Exec...)
	f.Append(3, txn)
	end := f.Append(4, txn)
	var want []byte
	for _, p := range [][]byte{
		command("SELECT", "0"), set, del, command("SELECT", "12"), set, command("SELECT", "12"), del,
		command("SELECT", "3"), set, del, txn,
		[]byte(Multi), command("SELECT", "4"), set, del, []byte(Exec),
	} {
		want = append(want, p...)
	}
	if got := drain(r, 1000); !bytes.Equal(got, want) || end != uint64(len(want)) {
		t.Fatalf("got %q\nwant %q", got, want)
	}
}

func TestSelectedDatabaseOutlastsReadersAndBacklog(t *testing.T) {
	for name, disable := range map[string]func(f *Feed){
		"no backlog":  func(f *Feed) { f.SetBacklog(0) },
		"last reader": func(f *Feed) { reader(t, f, 0).Close() },
	} {
		f := New(0)
		f.Relay(9, nil)
		disable(f)
		if db := f.SnapshotPos(nil).DB; db != 9 {
			t.Errorf("%s: the selected database is %d, want 9", name, db)
		}
	}
}

func TestViewLimit(t *testing.T) {
	f := New(100)
	r := reader(t, f, 100)
	limit := f.Append(0, command("DEL", "a"))
	f.Append(0, command("DEL", "b"))
	if v := r.View(limit); uint64(len(v)) != limit-100 || r.Lag() != f.End()-100 {
		t.Fatalf("View has %d bytes and Lag = %d, want %d and %d", len(v), r.Lag(), limit-100, f.End()-100)
	}
	r.Advance(int(limit - 100))
	if v := r.View(limit); v != nil {
		t.Fatalf("View up to the reader's own offset = %q, want nil", v)
	}
	if _, err := f.NewReader(99); err == nil {
		t.Fatal("NewReader accepted an offset before the start of the feed")
	}
	if _, err := f.NewReader(f.End() + 1); err == nil {
		t.Fatal("NewReader accepted an offset after the end of the feed")
	}
}

// TestMemoryFollowsSlowestReader also covers units that are larger than a chunk.
func TestMemoryFollowsSlowestReader(t *testing.T) {
	f := New(0)
	slow, fast := reader(t, f, 0), reader(t, f, 0)
	unit := command("SET", "k", strings.Repeat("v", chunkSize/3))
	var want []byte
	for i := range 40 {
		if i%10 == 9 {
			unit = command("SET", "k", strings.Repeat("w", 3*chunkSize))
		}
		f.Append(0, unit)
		want = append(want, unit...)
		drain(fast, chunkSize)
	}
	want = append(command("SELECT", "0"), want...)
	if got := chunks(f); got < 10 {
		t.Fatalf("%d chunks are kept for the slow reader, want at least 10", got)
	}
	all := slow.Views(nil, f.End())
	if !bytes.Equal(bytes.Join(all, nil), want) || len(all) != chunks(f) {
		t.Fatalf("got %d views, want %d that together hold the appended bytes", len(all), chunks(f))
	}
	slow.Advance(len(want) / 2) // over several chunks
	if !bytes.Equal(drain(slow, 1<<30), want[len(want)/2:]) {
		t.Fatal("the slow reader's remaining bytes differ from those appended")
	}
	f.Append(0, unit)
	drain(slow, 1<<30)
	drain(fast, 1<<30)
	if got := chunks(f); got > 2 {
		t.Fatalf("%d chunks are kept after everything was read, want at most 2", got)
	}
}

func chunks(f *Feed) (n int) {
	for c := f.head; c != nil; c = c.next {
		n++
	}
	return n
}

func TestBacklog(t *testing.T) {
	f := New(0)
	f.SetBacklog(2 * chunkSize)
	unit := command("SET", "k", strings.Repeat("v", 1000))
	for range 4 * chunkSize / 1000 {
		f.Append(0, unit)
	}
	kept := f.End() - f.Start()
	if kept < 2*chunkSize || kept > 4*chunkSize {
		t.Fatalf("the backlog keeps %d bytes, want %d to %d", kept, 2*chunkSize, 4*chunkSize)
	}
	r := reader(t, f, f.Start())
	if n := len(drain(r, 1<<20)); uint64(n) != kept {
		t.Fatalf("read %d bytes of the backlog's %d", n, kept)
	}
	r.Close()
	f.Append(1, unit)
	f.SetBacklog(0)
	if f.Enabled() || f.head != nil {
		t.Fatal("the feed is still enabled or holds chunks after SetBacklog(0)")
	}
}

// TestManyWriters lets writers append units of two commands, readers join, read at
// their own speed and leave, and checks that each saw one and the same sequence from
// where it began, with no unit torn apart and each writer's units in order.
func TestManyWriters(t *testing.T) {
	const writers, units = 8, 3000
	f := New(0)
	first := reader(t, f, 0)
	var done atomic.Int32
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			defer done.Add(1)
			chance := rng.New(uint64(w))
			last, unit := uint64(0), Unit{Loop: w}
			for i := range units {
				text := fmt.Sprintf("%d:%d:%s", w, i, strings.Repeat("x", int(chance.Uint64n(200))))
				commands := unit.Extend(int(chance.Uint64n(3)), 2)
				commands.Add(nil, []byte("A"), []byte(text))
				commands.Add(nil, []byte("B"), []byte(text))
				end := f.AppendUnwrapped(&unit)
				if end <= last || f.End() < end {
					t.Errorf("append returned offset %d, want more than %d and at most End", end, last)
				}
				last = end
			}
		})
	}
	got := make([][]byte, 4)
	from := make([]uint64, 4)
	for i := range got {
		wg.Go(func() {
			r := first
			if i > 0 { // all readers but the first join late, at some unit boundary
				r = joinAtEnd(f)
				defer r.Close()
			}
			from[i] = r.Offset()
			for {
				stop := done.Load() == writers
				got[i] = append(got[i], drain(r, 1+7919*i)...)
				if stop {
					return
				}
			}
		})
	}
	wg.Wait()
	checkHistory(t, got[0], writers, units)
	for i := range got {
		if want := got[0][from[i]:]; !bytes.Equal(got[i], want) {
			t.Errorf("reader %d from %d saw other bytes than the first", i, from[i])
		}
	}
}

// joinAtEnd opens a reader at the end of a busy feed. It retries, because that offset may be freed before the reader is
// registered.
func joinAtEnd(f *Feed) *Reader {
	for {
		if r, err := f.NewReader(f.End()); err == nil {
			return r
		}
	}
}

// checkHistory parses the feed and checks every writer's units.
func checkHistory(t *testing.T, feed []byte, writers, units int) {
	t.Helper()
	next := make([]int, writers)
	words := strings.Split(string(feed), "\r\n")
	pending := ""
	for i := 0; i+4 < len(words); {
		switch words[i+2] {
		case "SELECT":
			if pending != "" {
				t.Fatal("a unit was torn apart by a SELECT")
			}
		case "A":
			if pending != "" {
				t.Fatal("a unit was torn apart by another")
			}
			pending = words[i+4]
		case "B":
			var w, n int
			if _, err := fmt.Sscanf(pending, "%d:%d:", &w, &n); err != nil || pending != words[i+4] || n != next[w] {
				t.Fatalf("second half %q after first half %q, wanted unit %d", words[i+4], pending, next[w])
			}
			next[w]++
			pending = ""
		}
		i += 5
	}
	for w, n := range next {
		if n != units {
			t.Errorf("writer %d has %d units in the feed, want %d", w, n, units)
		}
	}
}

func TestNoAllocation(t *testing.T) {
	if invariant.Enabled {
		t.Skip("the checks of this build allocate")
	}
	f := New(0)
	r := reader(t, f, 0)
	unit := command("SET", "k", strings.Repeat("v", 100))
	db := 0
	allocs := testing.AllocsPerRun(20000, func() {
		f.Append(db&1, unit)
		db++
		r.Advance(len(r.View(f.End())))
	})
	if allocs != 0 {
		t.Fatalf("%v allocations per effect, want 0", allocs)
	}
}

func BenchmarkAppend(b *testing.B) {
	f := New(0)
	r, err := f.NewReader(0)
	if err != nil {
		b.Fatal(err)
	}
	unit := command("SET", "key:000000000001", strings.Repeat("v", 64))
	for b.Loop() {
		f.Append(0, unit)
		r.Advance(len(r.View(f.End())))
	}
}

func TestTrimBacklog(t *testing.T) {
	const backlog = 8 << 20
	f, effect := New(0), command("SET", "k", strings.Repeat("v", 1000))
	f.SetBacklog(backlog)
	fill := func() {
		for range backlog/len(effect) + 1 {
			f.Append(0, effect)
		}
	}
	fill()
	r := reader(t, f, f.End()-backlog/2)
	f.TrimBacklog(0)
	if kept := len(drain(r, backlog)); kept != backlog/2 {
		t.Errorf("a reader got %d bytes, want %d", kept, backlog/2)
	}
	r.Close()
	f.TrimBacklog(backlog / 8)
	if f.Retained() < backlog/8 || f.Retained() > backlog/4 {
		t.Errorf("%d bytes are left, want about %d", f.Retained(), backlog/8)
	}
	fill()
	if f.Retained() < backlog {
		t.Errorf("the backlog has grown again to %d bytes, want %d", f.Retained(), backlog)
	}
}
