package spotcheck

import (
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/datatype/hll"
	"sigrun/internal/quorum"
	"sigrun/internal/storage/keyspace"
)

const keysPerDatabase = 3 * sampleKeys

// filled returns a transaction over all partitions of a keyspace that has the same keys whatever its number of
// partitions.
func filled(t *testing.T, partitions int) *keyspace.Txn {
	ks, err := keyspace.New(keyspace.Options{Databases: 16, Partitions: partitions, Clock: clock.NewManual(1e15)})
	if err != nil {
		t.Fatal(err)
	}
	workerLock := ks.NewWorkerLock()
	workerLock.Lock()
	tx := ks.NewTxn(workerLock, nil)
	tx.LockAll()
	for _, db := range []int{9, 0} {
		tx.Select(db)
		for i := range keysPerDatabase {
			set(tx, "k"+strconv.Itoa(i), "value", keyspace.NoExpiry)
		}
	}
	set(tx, "large", strings.Repeat("v", 2*sampleBytes), keyspace.NoExpiry)
	set(tx, "visitors", string(hll.AppendEmpty(nil)), keyspace.NoExpiry)
	return tx
}

func set(tx *keyspace.Txn, key, value string, expiry clock.UnixMilli) {
	tx.Strings().Set(keyspace.KeyOf([]byte(key)), []byte(value), expiry)
}

func remove(tx *keyspace.Txn, key string) { tx.Delete(keyspace.KeyOf([]byte(key))) }

// compareRound returns the text of the first difference in a round of samples, or "".
func compareRound(t *testing.T, leader, follower *keyspace.Txn) string {
	var sampler Sampler
	for {
		sample := sampler.Take(leader)
		if len(sample.Keys) > 2*sampleKeys {
			t.Fatalf("a sample has %d keys, want at most %d", len(sample.Keys), 2*sampleKeys)
		}
		if found := Compare(follower, &sample); found != nil {
			return found.Text
		}
		if sample.EndsRound {
			return ""
		}
	}
}

func TestRoundFindsEachKindOfDifference(t *testing.T) {
	const different = "a key of database 0 is different"
	counted := hll.AppendEmpty(nil)
	hll.SetCard(counted, 7)
	for name, c := range map[string]struct {
		change func(follower *keyspace.Txn)
		want   string
	}{
		"nothing":        {func(*keyspace.Txn) {}, ""},
		"a cached count": {func(tx *keyspace.Txn) { set(tx, "visitors", string(counted), keyspace.NoExpiry) }, ""},
		"a value":        {func(tx *keyspace.Txn) { set(tx, "k7", "valuf", keyspace.NoExpiry) }, different},
		"an expiry":      {func(tx *keyspace.Txn) { set(tx, "k7", "value", 2e12) }, different},
		"a large key":    {func(tx *keyspace.Txn) { remove(tx, "large") }, "a key of database 0 is missing"},
		"another database": {
			func(tx *keyspace.Txn) {
				tx.Select(9)
				remove(tx, "k7")
			},
			"a key of database 9 is missing",
		},
		"one key more": {
			func(tx *keyspace.Txn) { set(tx, "extra", "value", keyspace.NoExpiry) },
			"there are 1539 keys instead of 1538",
		},
	} {
		follower := filled(t, 2)
		c.change(follower)
		if got := compareRound(t, filled(t, 16), follower); got != c.want {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}

func TestDigestKnowsOrderAndBoundaries(t *testing.T) {
	ordered := func(parts ...string) (d digester) {
		for _, part := range parts {
			d.Part([]byte(part))
		}
		return d
	}
	pairs := func(pairs ...[2]string) (d digester) {
		for _, pair := range pairs {
			d.Unordered([]byte(pair[0]), []byte(pair[1]))
		}
		return d
	}
	if ordered("a", "b") == ordered("b", "a") || ordered("ab", "c") == ordered("a", "bc") {
		t.Error("two different lists have the same digest")
	}
	if pairs([2]string{"a", "1"}, [2]string{"b", "2"}) != pairs([2]string{"b", "2"}, [2]string{"a", "1"}) {
		t.Error("the digest depends on the order of a hash's fields")
	}
	if pairs([2]string{"a", "1"}, [2]string{"b", "2"}) == pairs([2]string{"a", "2"}, [2]string{"b", "1"}) {
		t.Error("swapping two fields' values does not change the digest")
	}
}

func TestOnlyAWholeRoundClearsAVerdict(t *testing.T) {
	type outcome struct {
		term    uint64
		number  int
		isEqual bool
	}
	const last = 2
	for name, c := range map[string]struct {
		outcomes []outcome
		differs  bool
	}{
		"a whole round":          {[]outcome{{1, 0, true}, {1, 1, true}, {1, last, true}}, false},
		"a sample is left out":   {[]outcome{{1, 0, true}, {1, last, true}}, true},
		"it differs again":       {[]outcome{{1, 0, true}, {1, 1, false}, {1, last, true}}, true},
		"the rest of its round":  {[]outcome{{1, last, true}}, true},
		"rounds of two leaders":  {[]outcome{{1, 0, true}, {2, 1, true}, {2, last, true}}, true},
		"a second round is good": {[]outcome{{1, last, true}, {2, 0, true}, {2, 1, true}, {2, last, true}}, false},
	} {
		var v Verdict
		for _, o := range append([]outcome{{1, 0, true}, {1, 1, false}}, c.outcomes...) {
			v.Note(&quorum.Sample{Term: o.term, Number: o.number, EndsRound: o.number == last}, o.isEqual)
		}
		if v.Differs() != c.differs {
			t.Errorf("%s: Differs = %v, want %v", name, v.Differs(), c.differs)
		}
	}
}
