package index

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/hash/hashcmd"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// The model test of package searcher checks indexing, sweeping, saving and loading against queries.

// fixture is a locked index, and the keys for it.
type fixture struct {
	*Index
	keys *cmdtest.Rig
}

var ample = MemoryLimit{Kept: 1 << 30, Peak: 1 << 30}

func newFixture(t *testing.T, definition string) fixture {
	s, err := schema.Parse("i", bytes.Fields([]byte(definition)))
	testkit.NoError(t, err)
	panics := contain.New(func(logs.Level, string, ...any) {})
	x := New(heaptest.NewLoose(t).Space(), s, AnalyzerOptions{MinStem: 4}, func(int64) {}, panics)
	x.Lock()
	t.Cleanup(func() {
		for !x.Free() {
		}
		x.Unlock()
	})
	keys := cmdtest.New(t, hashcmd.Handlers())
	keys.Ctx.Settings.Limits = new(value.Limits)
	return fixture{x, keys}
}

// put sets fields of a key and indexes it.
func (f fixture) put(limit MemoryLimit, key string, fields ...string) (fits bool) {
	f.keys.Do(append([]string{"HSET", key}, fields...)...)
	return f.Put(f.keys.Object(key), 0, limit)
}

// read unlocks the index, and calls use with a snapshot.
func (f fixture) read(use func(*Snapshot)) {
	f.Unlock()
	defer f.Lock()
	var s Snapshot
	s.Open(f.Index)
	defer s.Close()
	use(&s)
}

func TestPostings(t *testing.T) {
	f := newFixture(t, "SCHEMA t TEXT u TEXT WEIGHT 10")
	for _, key := range []string{"first", "second"} { // the second finds its stems in the cache
		f.put(ample, key, "t", "Cities of the fox", "u", "fox cities owl")
		id := f.Docs.ByKey([]byte(key)).ID()
		for term, want := range map[string]string{ // frequency, fields, positions
			"fox":    "11 3 [2 3]",
			"cities": "11 3 [1 4]",
			"+citi":  "3 3 [1 4]",
			"owl":    "10 2 [5]",
		} {
			it := f.Terms.Find(f.Heap, []byte(term)).Iterator(f.Heap)
			found := it.Seek(id) == id
			got := fmt.Sprint(it.Freq(), FieldsOf(&it)[0], PositionsOf(&it).AppendTo(nil))
			if !found || got != want {
				t.Errorf("%s in %s: got %s, want %s", term, key, got, want)
			}
		}
		if got, want := f.Docs.Metadata(id), (Metadata{document.Never, 1, 32, 11}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestCachedStemsAreThoseOfTheStemmer(t *testing.T) {
	const indexed = "walking cities fox dying skies generously häuser agreed"
	f := newFixture(t, "SCHEMA t TEXT")
	f.put(ample, "k", "t", indexed)
	f.Unlock()
	defer f.Lock()
	var s Snapshot
	s.Open(f.Index)
	defer s.Close()
	german, _ := analysis.ParseLanguage([]byte("german"))
	for _, l := range []analysis.Language{analysis.English, german} {
		for word := range strings.FieldsSeq(indexed + " talked +walk") {
			if got, want := s.Stem(l, word), l.Stem(word); got != want {
				t.Errorf("the %s stem of %s is %s, want %s", l, word, got, want)
			}
		}
	}
}

func TestPostingsOfManyFields(t *testing.T) {
	definition := "SCHEMA"
	for i := range 128 {
		definition += fmt.Sprint(" f", i, " TEXT")
	}
	f := newFixture(t, definition)
	for _, field := range []string{"f1", "f55", "f56", "f63", "f64", "f127"} {
		f.put(ample, field, field, "fox owl fox")
		it := f.Terms.Find(f.Heap, []byte("fox")).Iterator(f.Heap)
		it.Seek(f.Stats.LastID)
		positions := PositionsOf(&it).AppendTo(nil)
		if FieldsOf(&it) != f.Schema().MaskOf(field) || !slices.Equal(positions, []int{1, 3}) {
			t.Errorf("%s: fields %x, positions %v, want only that field and [1 3]", field, FieldsOf(&it), positions)
		}
	}
}

func TestOnlyIndexedValuesChangeTheID(t *testing.T) {
	f := newFixture(t, "SCHEMA n NUMERIC")
	f.put(ample, "k", "n", "1")
	f.put(ample, "k", "other", "x")
	if f.Stats.LastID != 1 {
		t.Error("a field outside the schema has the document indexed again")
	}
	f.put(ample, "k", "n", "x")
	if f.Docs.Len() != 0 || f.Fields[0].Failures.Key != "k" {
		t.Errorf("got %d documents and %+v, want 0 and a failure for key k", f.Docs.Len(), f.Fields[0].Failures)
	}
}

func TestADocumentOverTheLimitChangesNothing(t *testing.T) {
	f := newFixture(t, "SCHEMA t TEXT g TAG")
	limit := MemoryLimit{Kept: 20_000, Peak: 1 << 20}
	if !f.put(limit, "k", "t", strings.Repeat("same ", 1000), "g", strings.Repeat("same,", 1000)) {
		t.Fatal("a repeated word is counted as many terms")
	}
	before := f.Stats
	distinct := ""
	for i := range 1000 {
		distinct += fmt.Sprintf("w%d,", i)
	}
	if f.put(limit, "k", "t", distinct) || f.put(limit, "k", "t", "", "g", distinct) || f.Stats != before {
		t.Errorf("want 1000 terms refused at 20 KB, and stats %+v; got stats %+v", before, f.Stats)
	}
}

func TestResumePointFollowsChangedDocuments(t *testing.T) {
	f := newFixture(t, "SCHEMA n NUMERIC")
	for _, key := range []string{"a", "b", "c", "d"} {
		f.put(ample, key, "n", "0")
	}
	var p *ResumePoint
	f.read(func(s *Snapshot) {
		p = s.NewResumePoint()
		p.Pass(s, s.Docs.ByKey([]byte("a")).ID())
	})
	for i := range 100 {
		for _, key := range []string{"a", "b", "new"} {
			f.put(ample, key, "n", strconv.Itoa(i))
		}
	}
	f.Delete([]byte("c"))

	var rest []string
	f.read(func(s *Snapshot) {
		for id := p.Next(); id != postings.End; id = p.Next() {
			if d := s.Docs.ByID(id); p.Pass(s, id) && d.Exists() {
				rest = append(rest, string(d.Key()))
			}
		}
	})
	if want := []string{"d", "b"}; !slices.Equal(rest, want) {
		t.Errorf("got %v, want %v", rest, want)
	}
}

func TestOnlyAPanicDuringAChangeDisables(t *testing.T) {
	h := Health{panics: contain.New(func(logs.Level, string, ...any) {})}
	fail := func() { panic("injected") }
	if h.try(fail) || h.Disabled() {
		t.Error("after a panic outside a change, want try to return false and the index enabled")
	}
	if h.change(fail) || h.Err() != errDamaged || h.try(func() {}) {
		t.Error("a half changed index stays in use")
	}
}

func TestTermsNearAgainstAScan(t *testing.T) {
	f, chance := newFixture(t, "SCHEMA t TEXT NOSTEM"), rng.New(1)
	anyWord := func() (word string) {
		for range 1 + chance.Uint64n(7) {
			word += []string{"x", "y", "z", "é"}[chance.Uint64n(4)]
		}
		return word
	}
	for i := range 1500 {
		f.put(ample, fmt.Sprint(i), "t", anyWord())
	}
	f.read(func(s *Snapshot) {
		visits := 0
		for i := range 100 {
			m := analysis.NewFuzzyMatcher(anyWord(), 1+i%2)
			var got, want []string
			for text := range s.TermsNear(&s.Terms, m, func([]byte) bool { visits++; return true }) {
				got = append(got, string(text))
			}
			for text := range s.TermsFrom(&s.Terms, nil) {
				if m.Matches(text) {
					want = append(want, string(text))
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
		if visits >= 100*s.Terms.Len() {
			t.Error("no term was jumped over")
		}
	})
}
