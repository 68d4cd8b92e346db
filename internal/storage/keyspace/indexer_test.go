package keyspace

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"sigrun/internal/storage/value"
)

// recorder is an Indexer for the keys that start with "doc". It records each change as "database name".
type recorder struct {
	t       *testing.T
	heard   []string
	offered []string // the calls of Preserve, as "name=value"
}

func (*recorder) Covers(_ int, key []byte) bool { return bytes.HasPrefix(key, []byte("doc")) }
func (*recorder) Flushed(Global, int)           {}
func (*recorder) Swapped(Global, int, int)      {}

func (r *recorder) Preserves(db int, key []byte) bool { return r.Covers(db, key) }

func (r *recorder) Preserve(_ int, key []byte, o value.Object) {
	r.offered = append(r.offered, fmt.Sprintf("%s=%s", key, o.AppendString(nil)))
}

func (r *recorder) Changed(changes Changes) {
	for db, k := range changes.Keys {
		if _, found := changes.LookupRaw(db, k); !found {
			r.t.Errorf("the journal's key %q does not lead to its value", k.B)
		}
		r.heard = append(r.heard, fmt.Sprintf("%d %s", db, k.B))
	}
}

// followed returns a fixture and its Indexer.
func followed(t *testing.T) (*fixture, *recorder) {
	f := newFixture(t)
	r := &recorder{t: t}
	f.LockAll()
	f.Global().SetIndexer(r)
	f.Unlock()
	return f, r
}

func (f *fixture) write(db int, name string) {
	f.Select(db)
	f.Strings().Set(KeyOf([]byte(name)), []byte("v"), NoExpiry)
}

// The names lie end to end in one array, so a wrong length would garble all that follow.
func TestJournalKeepsNamesApart(t *testing.T) {
	f, r := followed(t)
	f.LockAll()
	f.write(0, "doc")
	f.write(0, "doc") // a repetition is left out
	f.write(1, "doc")
	f.write(1, "other")
	f.write(1, "doc:doc:1")
	f.write(1, "doc:1") // a suffix of the previous name
	f.write(1, "doc")
	f.Unlock()

	want := []string{"0 doc", "1 doc", "1 doc:doc:1", "1 doc:1", "1 doc"}
	if !slices.Equal(r.heard, want) {
		t.Errorf("the Indexer heard %q, want %q", r.heard, want)
	}
}

func TestOnlyTheValueFromBeforeATransactionIsOffered(t *testing.T) {
	f, r := followed(t)
	for _, transaction := range [][]string{{"doc1", "doc1"}, {"doc2", "doc1", "other", "doc2", "doc1"}, {"doc2"}} {
		f.LockAll()
		for i, name := range transaction {
			f.Strings().Set(KeyOf([]byte(name)), fmt.Append(nil, "v", i), NoExpiry)
		}
		f.Unlock()
	}
	if want := []string{"doc1=v1", "doc2=v3"}; !slices.Equal(r.offered, want) {
		t.Errorf("the Indexer was offered %q, want %q", r.offered, want)
	}
}

func TestJournalReleasesLargeArrays(t *testing.T) {
	const keys = 20_000
	f, r := followed(t)
	f.setMany("doc:%d", keys, NoExpiry)

	if len(r.heard) != keys {
		t.Errorf("the Indexer heard of %d keys, want %d", len(r.heard), keys)
	}
	if kept := cap(f.journal.entries) + cap(f.journal.names); kept > 0 {
		t.Errorf("the journal keeps arrays of %d elements, want 0", kept)
	}
}

func TestAfterFlushWaitsForTheIndexer(t *testing.T) {
	f, r := followed(t)
	call := func(name string) { f.Txn.AfterIndexing(func() { r.heard = append(r.heard, name) }) }
	f.LockAll()
	call("at once")
	f.write(0, "doc:1")
	call("later")
	f.Txn.FlushJournal()
	f.write(0, "doc:2")
	f.Unlock()

	want := []string{"at once", "0 doc:1", "later", "0 doc:2"}
	if !slices.Equal(r.heard, want) {
		t.Errorf("the order was %q, want %q", r.heard, want)
	}
}

func (r *recorder) Needs(db int, key []byte, _ value.Object) bool { return r.Covers(db, key) }
