package container

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
)

// TestStartWithIndex starts servers whose search index takes most of their memory, or more than that.
func TestStartWithIndex(t *testing.T) {
	needCgroups(t)
	playAll(t, size{128 * mb, 0}, noEviction, []cell{
		{"text", texts.fits(100_000)}, {"tags", tags.fits(60_000)}, {"vectors", vectors.fits(50_000)},
		{"too-many-vectors", vectors.tooLarge(130_000)}, {"too-many-tags", tags.tooLarge(150_000)},
		{"too-many-for-replica", tags.tooLargeForReplica(150_000)},
	})
}

// corpus is a kind of index. Its documents take far less memory once they are compressed.
type corpus struct {
	schema string
	fields func(n int) []string
}

var (
	texts = corpus{"t TEXT", func(n int) []string {
		var text strings.Builder
		for random := rng.New(uint64(n)); text.Len() < 600; {
			fmt.Fprintf(&text, "w%dord ", random.Uint64n(300))
		}
		return []string{"t", fmt.Sprintf("%su%d v%d", &text, n, n*7)}
	}}
	// A tag that only one document has takes several times as much memory as it takes of the file.
	tags = corpus{"g TAG n NUMERIC", func(n int) []string {
		var list strings.Builder
		for i := range 10 {
			fmt.Fprintf(&list, "%d,", n*10+i)
		}
		return []string{"g", list.String(), "n", strconv.Itoa(n), "body", strings.Repeat("text ", 250)}
	}}
	vectors = corpus{"v VECTOR FLAT 6 TYPE FLOAT32 DIM 256 DISTANCE_METRIC L2", func(n int) []string {
		return []string{"v", strings.Repeat(fmt.Sprintf("%08d", n), 128)}
	}}
)

func (c corpus) fill(s *server, documents int) {
	s.Run("FT.CREATE i SCHEMA %s", c.schema)
	mustWrite(s.ordinary, s.tr, documents, func(n int) [][]string {
		return [][]string{append([]string{"HSET", keyOf(n)}, c.fields(n)...)}
	})
}

// save has a server without a container save that many documents, and their index.
func (c corpus) save(tr *trial, documents int) files {
	return rdb.write(tr, func(s *server) { c.fill(s, documents) })
}

// startTwice checks a start from the saved index, and one that has to rebuild it.
func (f files) startTwice(tr *trial, check func(s *server, isSaved bool)) {
	s := tr.start(f.settings...)
	s.expectDigest(f.digest)
	check(s, true)
	s.Kill()
	if err := os.Remove(filepath.Join(f.dir, "dump.rdb.search")); err != nil {
		tr.Fatal(err)
	}
	s.Restart()
	s.ordinary = s.connect()
	s.expectDigest(f.digest)
	check(s, false)
}

func (c corpus) fits(documents int) func(*trial) {
	return func(tr *trial) {
		c.save(tr, documents).startTwice(tr, func(s *server, isSaved bool) {
			if reply := s.Ask("FT.SEARCH i * LIMIT 0 0"); reply.IsError() || int(reply.Elems[0].Int()) != documents {
				tr.Errorf("a search for all %d documents gets %v", documents, reply)
			}
			if isSaved && !strings.Contains(s.Process.Log(), " 0 of them indexed again") {
				tr.Error("the saved index was not used")
			}
		})
	}
}

// tooLarge has keys that fit, and an index that does not.
func (c corpus) tooLarge(documents int) func(*trial) {
	return func(tr *trial) {
		c.save(tr, documents).startTwice(tr, func(s *server, isSaved bool) {
			if isSaved && !strings.Contains(s.Process.Log(), "does not fit into the memory limit") {
				tr.Error("the log does not say why the saved index was given up")
			}
			s.awaitHaltedBackfill()
		})
	}
}

// tooLargeForReplica has the index rebuilt after a full sync. A replica ignores maxmemory, but not its container.
func (c corpus) tooLargeForReplica(documents int) func(*trial) {
	return func(tr *trial) {
		primary, replica := tr.startOutside(), tr.start()
		c.fill(primary, documents)
		replica.ReplicaOf(primary.Port)
		replica.AwaitOffsetOf(primary.Node)
		replica.awaitHaltedBackfill()
		replica.expectDigest(primary.Digest())
	}
}

func (s *server) awaitHaltedBackfill() {
	s.Await("the backfill to halt", func() bool {
		log := s.Process.Log()
		return strings.LastIndex(log, "is incomplete because") > strings.LastIndex(log, "Done loading RDB")
	})
}
