package server

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// pieceWriters store text under the key k, with small neighbours that a file has before and after it.
var pieceWriters = map[string]func(text string) [][]string{
	"list":   func(s string) [][]string { return [][]string{{"RPUSH", "k", "a", s, "b"}} },
	"set":    func(s string) [][]string { return [][]string{{"SADD", "k", "a", s, "b"}} },
	"zset":   func(s string) [][]string { return [][]string{{"ZADD", "k", "1", "a", "2.5", s, "3", "b"}} },
	"field":  func(s string) [][]string { return [][]string{{"HSET", "k", "a", "1", s, "2"}} },
	"stream": func(s string) [][]string { return [][]string{{"XADD", "k", "1", "f", s}, {"XADD", "k", "2", "f", "b"}} },
	"array":  func(s string) [][]string { return [][]string{{"ARSET", "k", "0", "a", s, "b"}} },
	"hash": func(s string) [][]string {
		return [][]string{{"HSET", "k", "a", "1", "f", s}, {"HPEXPIREAT", "k", "9999999999999", "FIELDS", "1", "f"}}
	},
	"path": func(s string) [][]string {
		lines := [][]string{{"PHSET", "k", "a", "FIELDS", "1", "f", "1"}}
		for part := range slices.Chunk([]byte(s), 65_000) {
			lines = append(lines, []string{"PHSET", "k", "p", "FIELDS", "1", strconv.Itoa(len(lines)), string(part)})
		}
		return lines
	},
	"json": func(s string) [][]string {
		lines := [][]string{{"JSON.SET", "k", "$", "[]"}}
		for part := range slices.Chunk([]byte(s), 100_000) {
			lines = append(lines, []string{"JSON.ARRAPPEND", "k", "$", `"` + strings.Repeat("x", len(part)) + `"`})
		}
		return lines
	},
}

func TestDataLeavesRoomForItsLargestPiece(t *testing.T) {
	t.Parallel()
	const size, reserve = 11 << 20, 8<<20 + testMemoryLimit/128
	const tolerance = 2 << 20 // the size is rounded, and counts twice
	s, c := startLimited(t)
	limit := func() int64 { return int64(c.InfoInt("sigrun_memory_data_limit_bytes")) }
	usual, text := limit(), testkit.Noise(1, size)
	for name, write := range pieceWriters {
		for _, line := range write(text) {
			c.MustDo(line...)
		}
		if got, want := usual-limit(), int64(2*(size-reserve)); got < want-tolerance || got > want+tolerance {
			t.Errorf("%s: the limit has fallen by %d bytes, want about %d", name, got, want)
		}
		s.WaitLog("needs room for its copies")
		c.MustDo("COPY", "k", "copy")
		c.MustDo("DEL", "k")
		if limit() == usual {
			t.Errorf("%s: the copy counts for nothing", name)
		}
		c.MustDo("FLUSHALL", "ASYNC")
		testkit.Eventually(t, "the usual limit after the "+name, func() bool { return limit() == usual })
	}

	c.MustDo("SET", "string", text)
	c.MustDo("CMS.INITBYDIM", "sketch", "3000000", "1")
	if got := limit(); got != usual {
		t.Errorf("values that need no copy have changed the limit from %d to %d", usual, got)
	}
}

func TestCacheEvictsNothingForAPieceThatCannotBeSaved(t *testing.T) {
	t.Parallel()
	_, c := startLimited(t, "--maxmemory-policy", "allkeys-lru")
	text := testkit.Noise(1, testMemoryLimit/3)
	c.MustDo("SET", "other", "v")
	expectOOM(t, c.Do("RPUSH", "k", text))
	c.MustDo("SET", "k", text)
	if keys := c.MustDo("DBSIZE").Int(); keys != 2 {
		t.Errorf("%d keys are left, want both", keys)
	}
}

func TestPiecesSurviveAReload(t *testing.T) {
	t.Parallel()
	const size = 5 << 20
	c := testkit.StartSigrun(t, "--save", "", "--enable-debug-command", "yes").Dial(t)
	expectReload := func(what string) {
		want := c.MustDo("DEBUG", "DIGEST").Text
		for _, compress := range []string{"yes", "no"} {
			c.MustDo("CONFIG", "SET", "rdbcompression", compress)
			c.MustDo("DEBUG", "RELOAD")
			if got := c.MustDo("DEBUG", "DIGEST").Text; got != want {
				t.Errorf("%s with rdbcompression %s: the digest is %s, want %s", what, compress, got, want)
			}
		}
		c.MustDo("FLUSHALL")
	}
	for name, write := range pieceWriters {
		for _, text := range []string{testkit.Noise(1, size), strings.Repeat(testkit.Noise(2, 1<<10), size>>10)} {
			for _, line := range append(write(text), []string{"SET", text[:size/4], "v"}) {
				c.MustDo(line...)
			}
			expectReload(name)
		}
	}

	add := []string{"BF.INSERT", "k", "CAPACITY", "5000000", "ITEMS"}
	for i := range 5000 {
		add = append(add, testkit.Noise(i, 8))
	}
	c.MustDo(add...)
	expectReload("a filter")
}
