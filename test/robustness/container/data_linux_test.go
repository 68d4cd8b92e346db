package container

import (
	"encoding/hex"
	"strconv"
	"strings"
)

// steady only overwrites.
func steady(tr *trial) { tr.start().fill().overwrite(3 * rate) }

// changingSizes replaces all values of a cache with ones that do not fit in the gaps which the old ones leave.
func changingSizes(tr *trial) {
	s := tr.start()
	for _, size := range []int{500, 50_000, 900_000, valueSize} {
		s.add(tr.maxMemory(), size)
	}
}

// unset has no maxmemory, and more data than the container can hold.
func unset(tr *trial) { overfill(tr) }

// overfill starts a server without maxmemory, and writes until the policy has applied for a while.
func overfill(tr *trial, settings ...string) *server {
	s := tr.start(append(settings, "maxmemory 0")...)
	s.add(tr.tooMuch(), valueSize)

	refused, evicted := s.refused.get("OOM"), s.Number("evicted_keys")
	if (refused > 0) != (tr.policy == noEviction) || (evicted > 0) != (tr.policy == allKeysLRU) {
		tr.Errorf("%d writes were refused and %d keys evicted under %s", refused, evicted, tr.policy)
	}
	s.expectWellUsed()
	return s
}

// expectWellUsed fails a server that stays within its container only by holding little.
func (s *server) expectWellUsed() {
	if held := s.count() * valueSize; held < s.tr.limit/2 {
		s.tr.Errorf("the server holds only %d MiB of values in a container of %d", held/mb, s.tr.limit/mb)
	}
}

// index builds a search index over hashes that take two thirds of maxmemory, and then adds half as many again.
func index(tr *trial) {
	s := tr.start()
	words := repeat(50_000, func() string { return hex.EncodeToString([]byte(noise(4))) })
	anyWord := func() string { return words[s.random.Uint64n(uint64(len(words)))] }
	document := func() []string {
		return []string{
			"HSET", s.newKey(), "text", strings.Join(repeat(60, anyWord), " "),
			"id", hex.EncodeToString([]byte(noise(8))), "n", strconv.Itoa(s.created), "rest", noise(valueSize - 560),
		}
	}

	s.send(tr.maxMemory()*2/3, valueSize, fillRate, document)
	s.Run("FT.CREATE i PREFIX 1 k SCHEMA text TEXT id TAG n NUMERIC SORTABLE")
	s.Await("the index", func() bool {
		indexing, _ := s.Run("FT.INFO i").Get("indexing")
		return indexing.Text == "0"
	})
	s.send(tr.maxMemory()/3, valueSize, rate, document)
	s.Run("FT.SEARCH i %s LIMIT 0 0", words[0])
}
