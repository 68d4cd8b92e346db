package compress

import (
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

var (
	idleOnes  = selection{plain: true, idleSeconds: 3}
	allOnes   = selection{plain: true, idleSeconds: 3, urgent: true}
	evenInUse = selection{plain: true, idleSeconds: 3, urgent: true, inUse: true}
	document  = keyspace.KeyOf([]byte("document"))
)

// fixture is a keyspace and a Txn whose worker lock is held.
type fixture struct {
	*keyspace.Txn
	t  *testing.T
	ks *keyspace.Keyspace
}

func newFixture(t *testing.T) *fixture { return openFixture(t, false) }

func openFixture(t *testing.T, slotted bool) *fixture {
	ks, err := keyspace.New(keyspace.Options{Databases: 4, Partitions: 8, Clock: clock.NewManual(1e15),
		Slotted: slotted})
	testkit.NoError(t, err)
	workerLock := ks.NewWorkerLock()
	workerLock.Lock()
	f := &fixture{ks.NewTxn(workerLock, nil), t, ks}
	f.ks.Compression.Expansion.SetIdle(3)
	f.use(roomy)
	t.Cleanup(func() {
		f.locked(func() {
			testkit.NoError(t, f.Global().Check())
			f.Global().Flush(-1, false)
		})
		workerLock.Unlock()
		testkit.Eventually(t, "all memory to be freed", func() bool { return ks.Used() == 0 && f.frames() == 0 })
		testkit.NoError(t, ks.Close())
	})
	return f
}

// The memory of a server, as far as the expansion of values depends on it.
var (
	roomy     = memory.Usage{Machine: 1 << 30}
	full      = memory.Usage{Machine: 1 << 30, MaxMemory: 64 << 20, Used: 64 << 20}
	fullCache = memory.Usage{Machine: 1 << 30, MaxMemory: 64 << 20, Used: 64 << 20, Cache: true}
)

func (f *fixture) use(u memory.Usage) {
	f.ks.Rest.Room.Usage = func() memory.Usage { return u }
}

func (f *fixture) get(k keyspace.Key) string {
	if o, ok := f.LookupRead(k); ok {
		return string(o.AppendString(nil))
	}
	return ""
}

func (f *fixture) locked(do func()) {
	f.LockAll()
	defer f.Unlock()
	do()
}

func (f *fixture) setText(k keyspace.Key, text string) {
	f.locked(func() { f.Strings().Set(k, []byte(text), keyspace.NoExpiry) })
}

func (f *fixture) pass(d time.Duration) { f.SetNow(f.Now().AddMillis(d.Milliseconds())) }

// sweepOnce compresses for one round. between runs before each commit.
func (f *fixture) sweepOnce(s selection, between func()) (sum tally) {
	c := &f.ks.Compression
	b := batch{sweep: keyspace.Sweep{Share: f.ks.Rest}}
	for end := f.ks.Rest.Rounds() + 1; f.ks.Rest.Rounds() < end; {
		b.gather(f.Txn, s)
		if b.tally.gathered > 0 {
			e := c.Codec.Encoder()
			b.encode(e, func() {})
			between()
			b.commit(f.Txn)
			c.Codec.Return(e)
		}
		sum.stored += b.tally.stored
		sum.rejected += b.tally.rejected
		sum.pending = sum.pending || b.tally.pending
	}
	return sum
}

func (f *fixture) expectStored(what string, s selection, want int) {
	f.t.Helper()
	if got := f.sweepOnce(s, func() {}).stored; got != want {
		f.t.Errorf("%s: %d values were compressed, want %d", what, got, want)
	}
}

func (f *fixture) frames() int64 { return f.ks.Compression.Codec.Stats.Frames.Load() }

func TestCompressionKeepsTheRecord(t *testing.T) {
	for _, slotted := range []bool{false, true} {
		f := openFixture(t, slotted)
		k, expiry := keyspace.KeyOf([]byte("key")), f.Now().AddMillis(time.Hour.Milliseconds())
		f.locked(func() { f.Strings().Set(k, []byte(testkit.Document(1)), expiry) })
		f.Begin(keyspace.Client)
		f.pass(2 * time.Second)
		f.expectStored("after two seconds", idleOnes, 0)
		f.pass(time.Second)
		f.expectStored("after three seconds", idleOnes, 1)
		f.locked(func() {
			o, _ := f.LookupNoTouch(k)
			idle := f.Access().Idle(o.Rec)
			if !o.Compressed() || idle != 3 || o.Rec.Expiry() != expiry || f.Changes() != 0 {
				t.Errorf("idle %d s, expiry %d, %d changes; want a compressed value with 3, %d, 0",
					idle, o.Rec.Expiry(), f.Changes(), expiry)
			}
		})
	}
}

func TestCommitSparesWhatHasChanged(t *testing.T) {
	const keep = keyspace.KeepTTL
	sameLength := []byte(testkit.Document(1))
	sameLength[200] ^= 1
	for name, c := range map[string]struct {
		change func(f *fixture)
		want   string
	}{
		"overwritten": {func(f *fixture) { f.Strings().Set(document, sameLength, keep) }, string(sameLength)},
		"edited":      {func(f *fixture) { f.Strings().Edit(document, len(sameLength))[200] ^= 1 }, string(sameLength)},
		"a number":    {func(f *fixture) { f.Strings().SetInt(document, 7, keep) }, "7"},
		"deleted":     {func(f *fixture) { f.Delete(document) }, ""},
		"flushed":     {func(f *fixture) { f.Global().Flush(-1, true) }, ""},
		"swapped":     {func(f *fixture) { f.Global().Swap(0, 1) }, ""},
	} {
		f := newFixture(t)
		f.setText(document, testkit.Document(1))
		stored := f.sweepOnce(allOnes, func() { f.locked(func() { c.change(f) }) }).stored
		f.locked(func() {
			if got := f.get(document); got != c.want {
				t.Errorf("%s: after %d compressions the key holds %q, want %q", name, stored, got, c.want)
			}
		})
	}
}

func TestWhatDoesNotShrinkIsTriedOnce(t *testing.T) {
	f := newFixture(t)
	f.setText(document, testkit.Noise(1, 5000))
	f.setText(keyspace.KeyOf([]byte("short")), string(make([]byte, codec.MinLength-1)))
	f.setText(keyspace.KeyOf([]byte("long")), string(make([]byte, codec.MaxLength+1)))
	retry := allOnes
	retry.retry = true
	for i, c := range []struct {
		s        selection
		rejected int
	}{{allOnes, 1}, {allOnes, 0}, {retry, 1}} {
		if got := f.sweepOnce(c.s, func() {}); got.rejected != c.rejected || got.stored != 0 {
			t.Errorf("round %d: got %+v, want %d rejected and 0 stored", i, got, c.rejected)
		}
	}
	f.locked(func() { clear(f.Strings().Edit(document, 5000)) })
	f.expectStored("after an edit", allOnes, 1)
}

func TestReadsExpand(t *testing.T) {
	for name, c := range map[string]struct {
		usage memory.Usage
		pause time.Duration
		want  int // the read that expands the value, or 0
	}{
		"with room":       {usage: roomy, pause: 10 * time.Second, want: memory.SteadyUses},
		"in a full cache": {usage: fullCache, want: memory.SteadyUses},
		"without room":    {usage: full},
		"seldom":          {usage: roomy, pause: time.Minute},
	} {
		f := newFixture(t)
		f.setText(document, testkit.Document(1))
		f.expectStored(name, allOnes, 1)
		f.use(c.usage)
		got := 0
		f.locked(func() {
			first, _ := f.LookupNoTouch(document)
			for n := 1; n < 300 && got == 0; n++ {
				f.pass(c.pause)
				if o, _ := f.LookupRead(document); !o.Compressed() {
					got = n
				}
			}
			if got != c.want || string(first.Bytes()) != testkit.Document(1) {
				t.Errorf("%s: read %d expands it, want %d; an earlier Object has %q", name, got, c.want, first.Bytes())
			}
		})
		f.expectStored(name+", in use", allOnes, 0)
		f.pass(3 * time.Second)
		f.expectStored(name+", in a short break", idleOnes, 0)
		f.pass(30 * time.Second)
		f.expectStored(name+", idle again", idleOnes, min(c.want, 1))
	}
}

func TestLargeValuesExpandSooner(t *testing.T) {
	f := newFixture(t)
	f.setText(document, strings.Repeat("\x00", 1<<20))
	f.expectStored("a megabyte", allOnes, 1)
	f.locked(func() {
		for _, want := range []bool{true, false} {
			if o, _ := f.LookupRead(document); o.Compressed() != want {
				t.Errorf("compressed: %v, want %v", o.Compressed(), want)
			}
		}
	})
	f.expectStored("as a last resort", evenInUse, 1)
}

func TestIdleUnderLFU(t *testing.T) {
	f := newFixture(t)
	f.ks.SetPolicy(eviction.AllKeysLFU, 5, 10, 1)
	f.pass(0)
	f.setText(keyspace.KeyOf([]byte("rare")), testkit.Document(1))
	f.setText(document, testkit.Document(2))
	f.locked(func() { f.SetFrequency(document, 100) })
	f.expectStored("at first", idleOnes, 1)
	f.pass(2 * time.Minute)
	f.expectStored("after two minutes", idleOnes, 1)
	f.locked(func() {
		if o, _ := f.LookupNoTouch(document); f.Access().Frequency(o.Rec) != 98 {
			t.Errorf("Frequency = %d, want 98", f.Access().Frequency(o.Rec))
		}
	})
}

// TestFramesAreCounted follows the references to a dictionary through every way in which a value is copied or freed.
func TestFramesAreCounted(t *testing.T) {
	f := newFixture(t)
	key := func(i int) keyspace.Key { return keyspace.KeyOf([]byte(strconv.Itoa(i))) }
	for i := range 100 {
		f.setText(key(i), testkit.Document(i))
	}
	f.expectStored("visible keys", allOnes, 100)
	staging := f.ks.NewStaging()
	for i, step := range []struct {
		do   func()
		want int64
	}{
		{func() { f.CopyTo(key(0), 1, key(0)) }, 101},
		{func() { f.Rename(key(1), key(2)) }, 100},
		{func() { f.Move(key(3), 2) }, 100},
		{func() { f.Expiry().Set(key(4), math.MaxInt64) }, 100},
		{func() { f.Delete(key(4)) }, 99},
		{func() { f.Strings().SetInt(key(5), 0, keyspace.NoExpiry) }, 98},
		{func() { f.Mutate(key(6)) }, 97},
		{func() { f.Strings().Edit(key(7), 10) }, 96},
		{func() { f.Global().Flush(1, false) }, 95},
		{func() { f.Global().Flush(2, true) }, 94},
		{func() { f.Global().Replace(staging) }, 0},
	} {
		f.locked(step.do)
		f.Locks.WithoutWorkerLock(func() {
			testkit.Eventually(t, "step "+strconv.Itoa(i), func() bool { return f.frames() == step.want })
		})
	}
}

func TestStagedKeysAreCompressed(t *testing.T) {
	f := newFixture(t)
	for _, replace := range []bool{false, true} {
		staging := f.ks.NewStaging()
		staging.Select(f.Txn, 2)
		f.setText(document, testkit.Document(1))
		f.Select(2)
		f.Locks.WithoutWorkerLock(func() { // the sweep skips a partition in which tables are being freed
			testkit.Eventually(t, "the end of the earlier staging", func() bool { return f.ks.PendingFrees() == 0 })
		})
		if replace {
			f.expectStored("a staged key", allOnes, 1)
			f.locked(func() { f.Global().Replace(staging) })
		} else if f.sweepOnce(allOnes, staging.Discard).stored > 0 {
			t.Error("a discarded key was compressed")
		}
	}
	f.locked(func() {
		if got := f.get(document); got != testkit.Document(1) {
			t.Errorf("the key holds %q, want %q", got, testkit.Document(1))
		}
	})
}

// fillCompressed stores n compressed pages, and returns their keys.
func (f *fixture) fillCompressed(n int) (keys []keyspace.Key) {
	for i := range n {
		keys = append(keys, keyspace.KeyOf([]byte(strconv.Itoa(i))))
		f.setText(keys[i], strings.Repeat(testkit.Document(i), 7))
	}
	f.expectStored("at first", allOnes, n)
	return keys
}

func TestEditsLeaveNoPlainValuesWithoutRoom(t *testing.T) {
	const values = 100
	for name, c := range map[string]struct {
		usage memory.Usage
		want  [3]int64 // the compressed values after each round of edits
	}{
		"with room":       {roomy, [3]int64{0, 0, 0}},
		"in a full cache": {fullCache, [3]int64{values, 0, 0}},
		"without room":    {full, [3]int64{values, values, values}},
	} {
		f := newFixture(t)
		keys := f.fillCompressed(values)
		f.use(c.usage)
		for round, want := range c.want {
			f.locked(func() {
				for _, k := range keys {
					f.Strings().Edit(k, 5000)
					f.TakeResult()
				}
				if got := f.frames(); got != want {
					t.Errorf("%s: %d values are compressed after round %d, want %d", name, got, round, want)
				}
			})
		}
		f.expectStored(name+", in use", allOnes, 0)
	}
}

func TestOverwrittenValueIsNotCompressedAgain(t *testing.T) {
	f := newFixture(t)
	for _, want := range []int{1, 0} {
		f.setText(document, testkit.Document(1))
		f.expectStored("a new value", allOnes, want)
	}
}
