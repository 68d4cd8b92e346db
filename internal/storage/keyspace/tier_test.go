package keyspace

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/base/rng"
	"sigrun/internal/storage/tier"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/test/robustness/variants"
)

// tierFixture is a fixture with a tier of small segments. Its Txn wants values.
type tierFixture struct {
	*fixture
	store     *tier.Store
	hand      *Hand
	readsFail atomic.Bool
}

func newTierFixture(t testing.TB, always bool) *tierFixture {
	f := new(tierFixture)
	disk := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) (fault vfs.Fault) {
		if op.Kind == vfs.OpRead && f.readsFail.Load() {
			fault.Err = syscall.EIO
		}
		return fault
	})
	var err error
	f.store, err = tier.Open(tier.Options{FS: disk, Dir: "/", SegmentSize: 64 << 10})
	testkit.NoError(t, err)
	f.store.SetLimits(tier.Limits{MaxSize: 1 << 30, ReadMemory: 16 << 10, Timeout: time.Hour})
	t.Cleanup(func() { // runs after the fixture's cleanup, which deletes all keys
		if n, bytes := f.store.Handles(), f.ks.Tier.values.PlainBytes.Load(); !t.Failed() && (n != 0 || bytes != 0) {
			t.Errorf("%d handles and %d bytes are left, want none", n, bytes)
		}
		testkit.NoError(t, f.store.Close())
	})
	f.fixture = openFixtureWith(t, Options{Tier: f.store})
	f.ks.ConfigureTier(TierSettings{
		Memory: 64 << 20, MinLength: 1, MaxLength: 1 << 20, Always: always,
	})
	f.hand = NewHand(f.ks.Rest)
	f.Cold().Want(true)
	return f
}

func (f *tierFixture) locked(do func()) {
	f.LockAll()
	defer f.Unlock()
	do()
}

func (f *tierFixture) set(name, text string) {
	f.locked(func() { f.Strings().SetText(KeyOf([]byte(name)), []byte(text), NoExpiry) })
}

func (f *tierFixture) read(name string) (text string) {
	f.locked(func() { text, _ = f.get(KeyOf([]byte(name))) })
	return text
}

func (f *tierFixture) isCold(name string) (cold bool) {
	f.locked(func() {
		o, ok := f.LookupRaw(KeyOf([]byte(name)))
		cold = ok && o.Cold()
	})
	return cold
}

func (f *tierFixture) offloadAll() {
	f.locked(func() { testkit.NoError(f.t, f.Global().OffloadAll()) })
}

// gather returns a transfer with at least so many bytes.
func (f *tierFixture) gather(bytes int64) *Transfer {
	x := new(Transfer)
	for x.Bytes < bytes {
		f.hand.Gather(f.Txn, x, bytes)
	}
	return x
}

func (f *tierFixture) offload(bytes int64) {
	x := f.gather(bytes)
	testkit.NoError(f.t, x.Wait(f.store))
	x.Commit(f.Txn)
}

func TestModelWithEverythingCold(t *testing.T) {
	testkit.Slow(t)
	f := newTierFixture(t, true)
	testModel(t, f.fixture)
	if f.ks.Tier.recalled.Load() == 0 {
		t.Error("no value has been recalled")
	}
}

func TestPitfallKeyGoesWhileItsValueIsWritten(t *testing.T) {
	k, other := KeyOf([]byte("k")), KeyOf([]byte("other"))
	for _, length := range []int{1000, 300 << 10} { // the long one is pinned, and not copied
		old, next := testkit.Noise(1, length), testkit.Noise(2, length)
		set := func(f *tierFixture, k Key) { f.Strings().SetText(k, []byte(next), NoExpiry) }
		for name, c := range map[string]struct {
			change func(f *tierFixture)
			want   string
		}{
			"nothing":   {func(*tierFixture) {}, old},
			"flush":     {func(f *tierFixture) { f.Global().Flush(-1, true) }, ""},
			"delete":    {func(f *tierFixture) { f.Delete(k) }, ""},
			"expire":    {func(f *tierFixture) { f.Expiry().Set(k, 1); f.Exists(k) }, ""},
			"overwrite": {func(f *tierFixture) { set(f, k) }, next},
			"edit":      {func(f *tierFixture) { copy(f.Strings().Edit(k, length), next) }, next},
			"rename":    {func(f *tierFixture) { set(f, other); f.Rename(other, k) }, next},
			"swap":      {func(f *tierFixture) { f.Global().Swap(0, 1); set(f, k) }, next},
		} {
			t.Run(fmt.Sprint(name, length), func(t *testing.T) {
				f := newTierFixture(t, false)
				f.set("k", old)
				x := f.gather(1)
				f.locked(func() { c.change(f) })
				testkit.NoError(t, x.Wait(f.store))
				x.Commit(f.Txn)
				if got := f.read("k"); got != c.want {
					t.Fatalf("the key has the wrong value: got %.10q, want %.10q", got, c.want)
				}
				if cold, want := f.store.Handles() > 0, c.want == old; cold != want || f.isCold("k") != want {
					t.Errorf("the tier has %d handles; want both a handle and a cold key: %v", f.store.Handles(), want)
				}
			})
		}
	}
}

func TestLookupWithoutLoad(t *testing.T) {
	f := newTierFixture(t, true)
	f.set("k", "text")
	f.locked(func() {
		defer func() {
			if got := recover(); (got != nil) != invariant.Enabled {
				t.Errorf("got the panic %v, want one in invariant builds only", got)
			}
		}()
		if o, _ := f.LookupRead(KeyOf([]byte("k"))); string(o.Bytes()) != "text" {
			t.Errorf("got %q, want %q", o.Bytes(), "text")
		}
	})
}

// An import finds expired keys, so it has to load them too.
func TestImportLoadsExpiredValues(t *testing.T) {
	f, k := newTierFixture(t, true), KeyOf([]byte("k"))
	f.Begin(Import)
	f.locked(func() { f.Strings().SetText(k, []byte("text"), 1) })
	f.readsFail.Store(true)
	f.locked(func() {
		if err := f.Cold().Prepare([]Key{k}); !IsColdError(err) {
			t.Errorf("got the error %v, want a ColdError", err)
		}
	})
}

// The first value may go cold after MGET has decided to read without its partitions.
func TestReadSetStopsAtColdValues(t *testing.T) {
	f := newTierFixture(t, true)
	f.set("k", "text")
	new(ReadSet).Read(f.Txn, []Key{KeyOf([]byte("k"))}, func(k Key) bool {
		t.Errorf("got a read of the cold key %s, want none", k.B)
		return true
	})
}

func TestWhenAValueIsRecalled(t *testing.T) {
	for name, c := range map[string]struct {
		between  func(f *tierFixture)
		recalled bool
	}{
		"at once":         {func(*tierFixture) {}, true},
		"the next period": {func(f *tierFixture) { f.ks.Rest.Tier.NextPeriod() }, true},
		"later":           {func(f *tierFixture) { f.ks.Rest.Tier.NextPeriod(); f.ks.Rest.Tier.NextPeriod() }, false},
		"no room":         {func(f *tierFixture) { f.ks.Rest.Tier.SetRecallBudget(3) }, false},
		"no touch":        {func(f *tierFixture) { f.Begin(NoTouch) }, false},
	} {
		f := newTierFixture(t, false)
		f.ks.Rest.Tier.SetRecallBudget(1000)
		f.set("k", "text")
		f.offloadAll()
		f.locked(func() { f.get(KeyOf([]byte("k"))); f.get(KeyOf([]byte("k"))) })
		if !f.isCold("k") {
			t.Fatal("one command has recalled a value")
		}
		c.between(f)
		if f.read("k") != "text" || f.isCold("k") == c.recalled {
			t.Errorf("%s: cold = %v, want %v and an unchanged value", name, f.isCold("k"), !c.recalled)
		}
	}
}

// A bulk load must displace its own values, although the clock stands still.
func TestHandSparesValuesThatAreRead(t *testing.T) {
	const hot, resident, length = 100, 1000, 1000
	f := newTierFixture(t, false)
	text := testkit.Noise(0, length)
	for i := range 10 * resident {
		f.set(strconv.Itoa(i), text)
		f.read(strconv.Itoa(i % hot))
		if i >= resident && i%10 == 0 {
			f.offload(10 * length)
		}
	}
	for i := range hot {
		if f.isCold(strconv.Itoa(i)) {
			t.Fatalf("key %d has gone cold", i)
		}
	}
	if fixed := f.ks.Used() - f.hand.Movable(); fixed > 10*resident*64 {
		t.Errorf("%d bytes count as fixed, want at most %d", fixed, 10*resident*64)
	}
}

func TestHandCountsTheKeysDuringAFill(t *testing.T) {
	const keys, leastPerKey = 8000, 24
	f, text := newTierFixture(t, false), strings.Repeat("x", 4000)
	for i := range keys {
		f.set("key:"+strconv.Itoa(i), text)
		if i > 500 && i%10 == 0 {
			f.offload(10 * int64(len(text)))
		}
	}
	// The estimate is from the last lap, so it lacks the newest keys.
	if fixed := f.ks.Used() - f.hand.Movable(); fixed < keys/2*leastPerKey {
		t.Errorf("%d keys count as %d fixed bytes, want at least %d", keys, fixed, keys/2*leastPerKey)
	}
}

func TestHandTakesHotValuesIfThereAreNoOthers(t *testing.T) {
	f := newTierFixture(t, false)
	f.set("k", "text")
	var x Transfer
	defer x.Reset()
	for x.Bytes == 0 && f.hand.Laps() < 20 {
		f.read("k")
		f.hand.Gather(f.Txn, &x, 1)
	}
	if x.Bytes == 0 || f.hand.Laps() < lapsAfterRead {
		t.Errorf("gathered %d bytes after %v laps, want some after at least %d", x.Bytes, f.hand.Laps(), lapsAfterRead)
	}
}

// listSaver saves strings as lines.
type listSaver struct{ Saver }

func (listSaver) Select(dst []byte, _ int) []byte   { return dst }
func (listSaver) Finish(p []byte, put func([]byte)) { put(p) }

func (listSaver) Record(dst []byte, _ int, o value.Object) []byte {
	return fmt.Appendf(dst, "%s %x\n", o.Rec.Key(), o.Bytes())
}

// walk returns the values of a snapshot. It calls meanwhile between the walker's slices.
func (f *tierFixture) walk(meanwhile func()) (saved map[string]string, err error) {
	var snapshot *Snapshot
	f.locked(func() { snapshot = f.Global().StartSnapshot(listSaver{}, listSaver{}) })
	snapshot.Pacer.UseShortTimeSlices()
	saved = map[string]string{}
	f.workerLock.Unlock()
	defer f.workerLock.Lock()
	err = snapshot.Walk(func(p []byte) error {
		for line := range strings.Lines(string(p)) {
			name, text, _ := strings.Cut(strings.TrimSpace(line), " ")
			plain, _ := hex.DecodeString(text)
			saved[name] += string(plain) // so that a value that is saved twice shows
		}
		f.workerLock.Lock()
		defer f.workerLock.Unlock()
		meanwhile()
		return nil
	})
	return saved, err
}

// TestSnapshotOfColdValues changes, deletes, recalls and offloads values during a walk of several passes, and has the
// tier reuse their space.
func TestSnapshotOfColdValues(t *testing.T) {
	const keys = 2000
	f, random := newTierFixture(t, false), rng.New(3)
	f.ks.Rest.Tier.SetRecallBudget(math.MaxInt64)
	want := map[string]string{}
	for i := range keys {
		want[strconv.Itoa(i)] = testkit.Noise(i, 500)
		f.set(strconv.Itoa(i), want[strconv.Itoa(i)])
	}
	f.offload(keys * 400)
	if f.ks.Tier.passes() < 4 {
		t.Fatalf("passes = %d, want at least 4", f.ks.Tier.passes())
	}
	saved, err := f.walk(func() {
		for range 5 {
			name := strconv.Itoa(int(random.Uint64n(keys)))
			switch random.Uint64n(4) {
			case 0:
				f.locked(func() { f.Delete(KeyOf([]byte(name))) })
			case 1:
				f.locked(func() {
					k := KeyOf([]byte(name))
					testkit.NoError(t, f.Cold().LoadKey(k))
					f.Strings().Edit(k, 600)
				})
			case 2:
				f.read(name)
				f.read(name)
			}
			f.set("new"+name, testkit.Noise(-1, 500))
		}
		f.offload(2000)
	})
	if err != nil || !maps.Equal(saved, want) {
		t.Errorf("saved %d values with error %v, want exactly the %d original values", len(saved), err, len(want))
	}
}

// TestReadingColdValuesIsNoBacklog checks the figure by which the governor decides that a snapshot does not advance.
func TestReadingColdValuesIsNoBacklog(t *testing.T) {
	const keys = 1000
	f := newTierFixture(t, false)
	for i := range keys {
		f.set(strconv.Itoa(i), testkit.Noise(i, 500))
	}
	f.offloadAll()
	var most int64
	saved, err := f.walk(func() { most = max(most, f.ks.SnapshotBytes()) })
	if err != nil || len(saved) != keys || most != 0 {
		t.Errorf("saved %d values, error %v, backlog %d bytes; want %d and neither", len(saved), err, most, keys)
	}
}

func TestSnapshotNamesAnUnreadableValue(t *testing.T) {
	f := newTierFixture(t, false)
	for i := range 1000 {
		f.set(strconv.Itoa(i), testkit.Noise(i, 500))
	}
	f.offloadAll()
	f.readsFail.Store(true)
	var unreadable *UnreadableError
	if _, err := f.walk(func() {}); !errors.As(err, &unreadable) || !f.isCold(string(unreadable.Key)) {
		t.Fatalf("walk = %v, want an *UnreadableError that names a cold key", err)
	}
	f.readsFail.Store(false)
	if saved, err := f.walk(func() {}); err != nil || len(saved) != 1000 { // all epoch bits agree again
		t.Errorf("the next snapshot has %d values and error %v, want 1000 and no error", len(saved), err)
	}
}

func TestControlSnapshotWithoutRetain(t *testing.T) {
	variants.BreakTest(t, "TestSnapshotOfColdValues", "--- FAIL", variants.NoRetainForSnapshots...)
}

func TestControlOffloadWithoutComparison(t *testing.T) {
	variants.BreakTest(t, "TestPitfallKeyGoesWhileItsValueIsWritten", "the wrong value", variants.BlindOffload...)
}
