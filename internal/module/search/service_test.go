package search

import (
	"bytes"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// The tests of searchcmd drive a Service through its commands. These are for rules that are hard to reach from there.

func newService(t *testing.T, fs vfs.FS, definitions ...string) *Service {
	ks, err := keyspace.New(keyspace.Options{Databases: 1, Partitions: 1})
	testkit.NoError(t, err)
	s := New(Options{
		Keyspace: ks,
		Config:   config.New(config.Options{}),
		FS:       fs,
		Clock:    clock.NewManual(0),
		Logf:     func(logs.Level, string, ...any) {},
	})
	t.Cleanup(func() {
		s.Close()
		testkit.NoError(t, ks.Close())
	})
	for i, line := range definitions {
		def, err := schema.Parse(strconv.Itoa(i), bytes.Fields([]byte(line+" SCHEMA t TEXT")))
		testkit.NoError(t, err)
		s.Catalog.add(s.newIndex(0, def))
	}
	return s
}

func TestPrefixTable(t *testing.T) {
	s := newService(t, nil, "PREFIX 2 a ab", "PREFIX 1 abc", "PREFIX 0")
	table := newPrefixTable(s.Catalog.All())
	for _, key := range []string{"", "a", "ab", "abc", "abcd", "b"} {
		got := table.appendCovering(nil, 0, []byte(key))
		want := slices.DeleteFunc(slices.Clone(s.Catalog.All()), func(ix *Index) bool {
			return !ix.Schema().Covers([]byte(key))
		})
		slices.SortFunc(got, func(a, b *Index) int { return strings.Compare(a.Schema().Name, b.Schema().Name) })
		if !slices.Equal(got, want) || table.appendCovering(nil, 1, []byte(key)) != nil {
			t.Errorf("%q is in %d indexes, want %d", key, len(got), len(want))
		}
	}
}

func TestIdleTimeCountsUseElsewhere(t *testing.T) {
	s := newService(t, nil, "TEMPORARY 1", "")
	overdue := func(now clock.UnixMilli, counting bool) int { return len(s.Catalog.Overdue(now, counting)) }
	got := []int{
		overdue(1000, true), overdue(1001, true),
		overdue(5000, false), // as a replica
		overdue(6000, true), overdue(6001, true),
	}
	if want := []int{0, 1, 0, 0, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAUseDisputesAMark(t *testing.T) {
	var u Usage
	u.use(1)
	if !u.Mark() {
		t.Fatal("Mark = false, want true: the only use was before the mark")
	}
	u.Unmark()
	u.use(2)
	if u.Mark() || u.Expiry() != Disputed {
		t.Fatal("a use after the mark goes unnoticed")
	}
	u.Unmark()
	if !u.Mark() {
		t.Error("Mark after Unmark = false, want true")
	}
}

func TestEveryDamageOfTheContentFileIsNoticed(t *testing.T) {
	fs := vfs.NewMem()
	s := newService(t, fs, "")
	ix := s.Catalog.All()[0]
	var file bytes.Buffer
	w := &checksumWriter{w: &file, sum: xxhash.New(), cancelled: func() bool { return false }}
	testkit.NoError(t, writeContent(w, []savedIndex{{index: ix}}))

	read := func(content []byte) (map[uint64]int64, error) {
		testkit.NoError(t, vfs.ReplaceFile(fs, "/f", "/temp", 0o600, func(w io.Writer) error {
			_, err := w.Write(content)
			return err
		}))
		f, err := vfs.OpenData(fs, "/f")
		testkit.NoError(t, err)
		defer f.Close()
		offsets, _, err := readTable(f)
		return offsets, err
	}
	if offsets, err := read(file.Bytes()); offsets[identity(0, ix.Signature())] != int64(len(contentMagic)) {
		t.Fatalf("intact file: offsets %v, error %v, want offset %d", offsets, err, len(contentMagic))
	}
	for i := range file.Len() {
		flipped := bytes.Clone(file.Bytes())
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, file.Bytes()[:i]} {
			if _, err := read(damaged); err != errDamaged {
				t.Errorf("damage at byte %d: got error %v, want errDamaged", i, err)
			}
		}
	}
}

func TestRefersTo(t *testing.T) {
	for arg, want := range map[string]bool{"n": true, "@n": true, "@nn+@n*2": true, "@n_1": false, "a n": false} {
		if refersTo([]byte(arg), "n") != want {
			t.Errorf("%q: want %t", arg, want)
		}
	}
}

// Whether a scan is halted depends on the free memory, so a query may begin to wait between two steps of the scan.
func TestScanThatStaysHaltedWakesQueries(t *testing.T) {
	s := newService(t, nil, "")
	sc, b := new(scan), &s.Catalog.All()[0].backfill
	sc.halt.Store(&shortage{needed: math.MaxInt64})
	b.scan.Store(sc)
	stopped := s.backfillStopped.Next()
	if more := b.step(nil); more || !stopped.Fired() {
		t.Errorf("step = %v, queries woken = %v, want false and true", more, stopped.Fired())
	}
}
