package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/crc64"
	"sigrun/internal/base/rng"
	"sigrun/internal/sys/logs"
	"sigrun/internal/testkit"
)

// sharedSink is a memorySink whose TryKey sometimes returns ErrBusy, and always does so the first time.
type sharedSink struct {
	*memorySink
	chance *rng.Source
	busy   int // number of ErrBusy results
	ahead  int
	start  func() // called before the first TryKey; may be nil
}

func (s *sharedSink) TryKey(key []byte, m Meta, typ byte, r *Reader) error {
	if s.start != nil {
		s.start()
		s.start = nil
	}
	if s.chance.Uint64n(8) == 0 || s.busy == 0 {
		s.busy++
		return ErrBusy
	}
	return s.Key(key, m, typ, r)
}

func (s *sharedSink) KeyAhead([]byte) { s.ahead++ }

// together makes first, the reading goroutine's sink, wait until a helper has begun. That goroutine loads a batch
// itself only while the helpers have work queued, so a helper will begin if the file is valid.
func together(first *sharedSink, helpers ...*sharedSink) {
	begun := make(chan struct{})
	first.start = func() { <-begun }
	var once sync.Once
	for _, s := range helpers {
		s.start = func() { once.Do(func() { close(begun) }) }
	}
}

// outcome is the result of a load. A refused file may have been loaded up to any point, so only the error counts then.
type outcome struct {
	stats LoadStats
	err   string
	dbs   map[int]map[string]entry
	logs  int
}

// loadShared loads file with the given number of helpers. If sound is set, it checks that they took part.
func loadShared(t *testing.T, file []byte, helpers int, sound bool, chance *rng.Source) outcome {
	var sinks []*sharedSink
	for range helpers + 1 {
		s := &sharedSink{memorySink: newMemorySink(), chance: rng.New(chance.Uint64())}
		s.now = 1700000000_000
		sinks = append(sinks, s)
	}
	if sound && helpers > 0 {
		together(sinks[0], sinks[1:]...)
	}
	var mu sync.Mutex
	o := LoadOptions{Clock: clock.NewManual(1700000000_000000), Log: func(l logs.Level, format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		sinks[0].logf(l, format, args...)
	}}
	for _, s := range sinks[1:] {
		o.Helpers = append(o.Helpers, s)
	}
	stats, err := Load(bytes.NewReader(file), o, sinks[0])
	if err != nil {
		return outcome{err: err.Error()}
	}
	got := outcome{stats: stats, dbs: map[int]map[string]entry{}, logs: len(sinks[0].log)}
	busy, ahead := 0, 0
	for i, s := range sinks {
		if i > 0 {
			busy, ahead = busy+s.busy, ahead+s.ahead
		}
		for db, keys := range s.dbs {
			if got.dbs[db] == nil {
				got.dbs[db] = map[string]entry{}
			}
			maps.Copy(got.dbs[db], keys)
		}
	}
	if helpers > 0 && sound && (busy == 0 || ahead == 0) {
		t.Errorf("the helpers were busy %d times and prefetched %d keys, want both above 0", busy, ahead)
	}
	return got
}

// manyKeys is a file of n keys in three databases, some with attributes, empty,
// expired or larger than the buffer.
func manyKeys(n int, chance *rng.Source) []byte {
	var p Compressor
	out := []byte(v80)
	for i := range n {
		if i%(n/3+1) == 0 {
			out = AppendSelectDB(out, i/(n/3+1))
		}
		m := NoMeta
		switch chance.Uint64n(8) {
		case 0:
			m.ExpireMs = 1700000000_000 - 5 + int64(chance.Uint64n(10))
		case 1:
			m.LRUIdle = int64(chance.Uint64n(1000))
		case 2:
			m.ExpireMs, m.LFUFreq = 1800000000_000, 7
		}
		key := fmt.Appendf(nil, "key:%d:%s", i, strings.Repeat("k", int(chance.Uint64n(80))))
		if chance.Uint64n(50) == 0 {
			out = append(AppendString(append(out, TypeSet), key, &p), 0) // an empty set
			continue
		}
		size := chance.Uint64n(200)
		if chance.Uint64n(uint64(n)) == 0 {
			size += 2 * bufferShared
		}
		value := make([]byte, size)
		for j := range value {
			value[j] = byte(chance.Uint64())
		}
		out = AppendString(AppendKey(out, m, TypeString, key, &p), value, &p)
	}
	out = append(out, OpEOF)
	return binary.LittleEndian.AppendUint64(out, crc64.Checksum(out))
}

// TestHelpers checks that the result of a load does not depend on the number of helpers.
func TestHelpers(t *testing.T) {
	seed := rng.NewRandom().Uint64()
	t.Logf("seed %d", seed)
	chance := rng.New(seed)
	file := manyKeys(30_000, chance)
	want := loadShared(t, file, 0, true, chance)
	if want.err != "" || want.stats.Loaded < 20_000 || want.stats.Expired == 0 || want.stats.Empty == 0 {
		t.Fatalf("one by one: %+v %s", want.stats, want.err)
	}
	for _, helpers := range []int{1, 3} {
		got := loadShared(t, file, helpers, true, chance)
		if got.stats != want.stats || got.err != "" || got.logs != want.logs {
			t.Fatalf("with %d helpers: %+v (%d lines) %s, want %+v (%d lines)",
				helpers, got.stats, got.logs, got.err, want.stats, want.logs)
		}
		for db, keys := range want.dbs {
			if !maps.Equal(keys, got.dbs[db]) {
				t.Fatalf("with %d helpers: database %d differs from a sequential load", helpers, db)
			}
		}
	}
}

// TestHelpersDamage checks that a parallel load reports damage at the same offset as a sequential one.
func TestHelpersDamage(t *testing.T) {
	seed := rng.NewRandom().Uint64()
	t.Logf("seed %d", seed)
	chance := rng.New(seed)
	file := manyKeys(600, chance)
	for range 150 {
		bad := bytes.Clone(file)
		for range 1 + chance.Uint64n(3) {
			bad[headerLen+chance.Uint64n(uint64(len(bad)-headerLen))] = byte(chance.Uint64())
		}
		if chance.Uint64n(4) == 0 {
			bad = bad[:chance.Uint64n(uint64(len(bad)))]
		}
		want := loadShared(t, bad, 0, false, chance)
		got := loadShared(t, bad, 2, false, chance)
		if got.err != want.err || got.stats != want.stats {
			t.Fatalf("with helpers %+v %q, one by one %+v %q", got.stats, got.err, want.stats, want.err)
		}
		if changed := !bytes.Equal(bad, file); changed != (want.err != "") {
			t.Fatalf("a file that was changed: %v, the error %q", changed, want.err)
		}
	}
}

// TestHelpersBarren checks that bytes without a complete key record are scanned only once, so that a file of nothing
// but key metadata loads in linear time.
func TestHelpersBarren(t *testing.T) {
	file := []byte(v80)
	for range 200_000 {
		file = append(file, OpExpireMs, 255, 255, 255, 255, 255, 255, 255, 255)
	}
	first, helper := &sharedSink{memorySink: newMemorySink()}, &sharedSink{memorySink: newMemorySink()}
	l := &loader{
		r: NewReader(bytes.NewReader(file)), sink: first, deliver: first.Key, meta: NoMeta,
		emptyLogged: &atomic.Int64{}, o: LoadOptions{Helpers: []SharedSink{helper}},
	}
	l.setDefaults()
	testkit.NoError(t, l.header())
	c := newWorkerPool(l)
	scans := 0
	err := l.oneByOne(func() error {
		before := c.scannedUpTo
		err := c.share(l)
		if c.scannedUpTo != before {
			scans++
		}
		return err
	})
	if c.end(l, err) == nil || scans > 2*len(file)/bufferSize {
		t.Errorf("%d scans, error %v, want at most %d and an error", scans, err, 2*len(file)/bufferSize)
	}
}

// TestHelpersRefusal: an error of a sink ends the load and comes back as it is.
func TestHelpersRefusal(t *testing.T) {
	chance := rng.New(1)
	refusal := errors.New("no more")
	helper := &sharedSink{memorySink: newMemorySink(), chance: chance}
	helper.refuse = refusal
	first := &sharedSink{memorySink: newMemorySink(), chance: rng.New(2)}
	together(first, helper)
	_, err := Load(bytes.NewReader(manyKeys(20_000, chance)), LoadOptions{Helpers: []SharedSink{helper}}, first)
	if !errors.Is(err, refusal) {
		t.Errorf("Load = %v, want %v", err, refusal)
	}
}
