package container

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestPieces fills a container without maxmemory beside something that is saved and loaded whole, and that is larger
// than what the data usually leaves free.
func TestPieces(t *testing.T) {
	needCgroups(t)
	list, member := pieceIn("RPUSH", "k"), pieceIn("SADD", "k")
	z := size{128 * mb, 0}
	playAll(t, z, noEviction, []cell{
		{"list", list.survives(rdb)}, {"list-uncompressed", list.survives(rdb, "rdbcompression no")},
		{"list-as-commands", list.survives(aof, commands)},
		{"set", member.survives(rdb)}, {"set-as-commands", member.survives(aof, commands)},
		{"hash", pieceIn("HSET", "k", "f").survives(rdb)}, {"zset", pieceIn("ZADD", "k", "1").survives(rdb)},
		{"stream", pieceIn("XADD", "k", "1", "f").survives(rdb)},
		{"key", pieces(longKey).survives(rdb)}, {"json", pieces(longDocument).survives(rdb)},
		{"bloom", pieces(largeFilter).survives(rdb)},
		{"several-in-lists", several("RPUSH k").survives(rdb)}, {"several-in-sets", several("SADD k").survives(rdb)},
		{"several-in-arrays", several("ARINSERT k").survives(rdb)},
		{"several-in-streams", several("XADD k * f").survives(rdb)},
		{"path", longPath(1000).survives(rdb)}, {"path-of-short-fields", longPath(8).survives(rdb)},
		{"path-uncompressed", longPath(1000).survives(rdb, "rdbcompression no")},
		{"path-as-commands", longPath(1000).survives(aof, commands)},
		{"messages", largeMessages}, {"one-command", valueAsOneCommand},
	})
	playAll(t, size{512 * mb, 100}, noEviction, []cell{{"cold", coldPieces}})
}

const (
	pieceSize = 24 * mb
	commands  = "aof-use-rdb-preamble no"
)

// longNoise is noise for sizes beyond its pool.
func longNoise(size int) string { return strings.Repeat(noise(mb), size/mb) }

// pieces stores some through c.
type pieces func(c *testkit.Client)

// pieceIn returns a command that ends with a piece.
func pieceIn(line ...string) pieces {
	return func(c *testkit.Client) { c.MustDo(append(slices.Clone(line), longNoise(pieceSize))...) }
}

func longKey(c *testkit.Client) { c.MustDo("SET", longNoise(pieceSize/2), "v") }

func longDocument(c *testkit.Client) {
	const batch = 1000
	c.MustDo("JSON.SET", "k", "$", "[]")
	for range pieceSize / batch / len(textual) {
		c.MustDo(append([]string{"JSON.ARRAPPEND", "k", "$"}, slices.Repeat([]string{textual}, batch)...)...)
	}
}

// longPath returns one path of a path hash, whose values have that length.
func longPath(length int) pieces {
	const batch, overhead = 500, 32
	return func(c *testkit.Client) {
		for range pieceSize / batch / (length + overhead) {
			line := []string{"PHSET", "k", "path", "FIELDS", strconv.Itoa(batch)}
			for range batch {
				line = append(line, noise(12), noise(length))
			}
			c.MustDo(line...)
		}
	}
}

// largeFilter is no piece, and too large to be one. All its pages are in use.
func largeFilter(c *testkit.Client) {
	c.MustDo("BF.RESERVE", "k", "0.01", "45000000")
	c.MustDo(append([]string{"BF.MADD", "k"}, repeat(30_000, func() string { return noise(8) })...)...)
}

// several ends a command with pieces for two keys. They grow, so that none fits into the buffer of the one before.
func several(command string) pieces {
	return func(c *testkit.Client) {
		for i := range 4 {
			line := strings.Fields(command)
			line[1] += strconv.Itoa(i / 2)
			c.MustDo(append(line, longNoise((11+i)*mb))...)
		}
	}
}

// fillUp writes values that compress to about a half, until the server refuses them. A load puts them into memory as
// they are, for as long as it has room.
func (s *server) fillUp() {
	set := func() []string { return []string{"SET", s.newKey(), hex.EncodeToString([]byte(noise(valueSize / 2)))} }
	for s.refused.get("OOM") == 0 {
		s.write(repeat(100, set)...)
	}
}

// survives stores the pieces in the last database, which is loaded last. A replica and the next start have to get them.
func (store pieces) survives(f format, settings ...string) func(*trial) {
	return func(tr *trial) {
		s := tr.start(append(settings, f.setting, "auto-aof-rewrite-percentage 0")...)
		c := s.connect()
		c.MustDo("SELECT", "15")
		store(c)
		c.Close()
		s.fillUp()

		replica := tr.start()
		replica.ReplicaOf(s.Port)
		replica.AwaitOffsetOf(s.Node)
		s.expectSameSizes(replica)
		replica.Process.Pause() // or it would follow the restart
		defer replica.Process.Resume()

		if f.setting == aof.setting {
			s.AwaitSaves()
			s.Do("BGREWRITEAOF")
			s.AwaitSaves()
		}
		want := s.sizes()
		s.restartFrom(f)
		if got := s.sizes(); got != want {
			tr.Errorf("after the start, the server has %s, want %s", got, want)
		}
	}
}

func (s *server) restartFrom(f format) {
	s.ordinary.MustDo(f.persist...)
	s.Kill()
	s.Restart()
	s.ordinary = s.connect()
}

// sizes stands in for a digest, which needs several copies of a document.
func (s *server) sizes() string {
	info := s.Info("keyspace")
	return info["db0"] + " " + info["db15"]
}

func (s *server) expectSameSizes(replica *server) {
	if got, want := replica.sizes(), s.sizes(); got != want {
		s.tr.Errorf("the replica has %s, want %s", got, want)
	}
}

// largeMessages passes pieces through a server that has room for one only because it has compressed its other values. A
// new replica and the next start have had no reason to do that.
func largeMessages(tr *trial) {
	s := tr.start(aof.setting, "auto-aof-rewrite-percentage 0", "value-compression yes",
		"value-compression-idle-seconds 0")
	const values = 80 * mb / valueSize
	mustWrite(s.ordinary, tr, values, func(n int) [][]string {
		return [][]string{{"SET", keyOf(n), strings.Repeat(prose(n), 20)[:valueSize]}}
	})
	s.Await("compression", func() bool { return s.Number("sigrun_memory_data_bytes") < 15*mb })
	s.Run("MEMORY PURGE")
	replica := tr.start()
	replica.ReplicaOf(s.Port)
	replica.AwaitOffsetOf(s.Node)
	for range 5 {
		pieceIn("SADD", "k")(s.ordinary)
		s.ordinary.MustDo("DEL", "k")
		replica.AwaitOffsetOf(s.Node)
	}
	s.expectCopy(replica)
	s.expectRestart(aof, values)
}

// valueAsOneCommand rewrites an AOF that needs a copy of most of the data. That has to fail, and lose nothing.
func valueAsOneCommand(tr *trial) {
	s := tr.start(aof.setting, commands)
	s.AwaitSaves()
	s.Run("CMS.INITBYDIM k %d 1", 60*mb/4)
	mustWrite(s.ordinary, tr, 50_000, func(n int) [][]string { return [][]string{{"CMS.INCRBY", "k", keyOf(n), "1"}} })
	s.Do(bgRewrite.command)
	s.Await("the end of the rewrite", func() bool { return !s.isSaving() })
	if status := s.Field(bgRewrite.status); status != "err" || !strings.Contains(s.Process.Log(), "as one command") {
		tr.Errorf("the status is %s, want a failure that the log explains", status)
	}
	s.expectRestart(aof, 1)
}

// coldPieces saves the longest strings that go to the tier, from a server whose memory is full of values that do not.
func coldPieces(tr *trial) {
	s := tr.start("tier-dir tier", "tier-min-value-size 100kb", "value-compression no")
	for n := range 3 {
		s.ordinary.MustDo("SET", keyOf(n), longNoise(28*mb))
	}
	s.fillUp()
	s.Expect(":3", "EXISTS", keyOf(0), keyOf(1), keyOf(2))
	want := s.sizes()
	s.restartFrom(rdb)
	if got := s.sizes(); got != want {
		tr.Errorf("after the start, the server has %s, want %s", got, want)
	}
}
