package container

import (
	"fmt"
	"slices"
	"testing"

	"sigrun/internal/testkit"
)

const (
	databases     = 20_000
	manyDatabases = "databases 20000"
)

// TestDatabases has a small server with very many databases.
func TestDatabases(t *testing.T) {
	needCgroups(t)
	playAll(t, size{96 * mb, 37}, noEviction, []cell{
		{"selected", selectedDatabases}, {"filled-rdb", rdb.filledDatabases}, {"filled-aof", aof.filledDatabases},
	})
	playAll(t, size{96 * mb, 37}, allKeysLRU, []cell{{"cached", cachedDatabases}})
}

// inEachDatabase sends requests as the ordinary client, which ends in database 0.
func (s *server) inEachDatabase(requests ...[]string) {
	var all [][]string
	for db := databases - 1; db >= 0; db-- {
		all = append(append(all, []string{"SELECT", fmt.Sprint(db)}), requests...)
	}
	for batch := range slices.Chunk(all, 1000) {
		s.write(batch...)
	}
}

func (s *server) data() int { return s.Number("sigrun_memory_data_bytes") }

func sets(n int) (requests [][]string) {
	for i := range n {
		requests = append(requests, []string{"SET", key(i), "v"})
	}
	return requests
}

func selectedDatabases(tr *trial) {
	s := tr.start(manyDatabases)
	empty := s.data()
	s.inEachDatabase([]string{"GET", "k"}, []string{"SET", "gone", "v"}, []string{"DEL", "gone"}, []string{"DBSIZE"})
	s.Expect("+OK", "SAVE")
	if grown := s.data() - empty; grown > mb/2 {
		tr.Errorf("without any key, the data has grown by %d bytes", grown)
	}
}

// filledDatabases fills a server with little else than tables, which a restart and a replica must take as well.
func (f format) filledDatabases(tr *trial) {
	s := tr.start(manyDatabases, f.setting)
	empty := s.data()
	s.inEachDatabase(sets(1)...)
	if s.refused.get("OOM") > 0 {
		tr.Error("one key in each database does not fit")
	}
	s.inEachDatabase(sets(4)...)
	digest := f.persisted(s)
	s.Kill()
	s.Restart()
	s.ordinary = s.connect()
	s.expectDigest(digest)

	replica := tr.start(manyDatabases)
	replica.ReplicaOf(s.Port)
	s.expectCopy(replica)
	s.Expect("+OK", "FLUSHALL", "SYNC")
	testkit.Eventually(tr, "the memory of the tables", func() bool { return s.data() < empty+mb })
}

func cachedDatabases(tr *trial) {
	s := tr.start(manyDatabases)
	s.inEachDatabase(sets(6)...) // with three, some hash seeds put them into so few tables that they fit
	if evicted, newest := s.Number("evicted_keys"), s.count(); evicted == 0 || newest == 0 {
		tr.Errorf("the cache has evicted %d keys, and has %d of the newest; want some of both", evicted, newest)
	}
}
