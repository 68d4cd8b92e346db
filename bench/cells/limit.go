package cells

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
)

// limitCells measure how far the resident size of a full cache rises above its maxmemory of 256 MiB.
var limitCells = []Cell{
	{"limit-grow", "limit", "MiB", low, Flat(320), Flat(300), peakOfCache(growValues),
		"peak resident size with maxmemory 256mb, while values grow from 2 KB to 50 KB and to 1 MB at full speed"},
	{"limit-sort", "limit", "MiB", low, Flat(300), Flat(285), peakOfCache(sortInFullCache),
		"the same while 8 clients sort 100,000 members each"},
	{"limit-snapshot", "limit", "MiB", low, Flat(290), Flat(285), peakOfCache(saveDocuments),
		"the same for JSON documents, which Sigrun compresses, with a BGSAVE under writes"},
	{"limit-dump", "limit", "× payload", low, Flat(1.3), Flat(1.1), growthForDump,
		"peak resident growth for DUMP of a hash of 95 MB in that cache ÷ the payload"},
}

const (
	cacheLimit  = 256 << 20
	fillerSize  = 2000 // bytes of the values that fill a cache
	sortClients = 8
)

// cacheSize is maxmemory in bytes, at the scale of the run.
func cacheSize(o rig.Options) int64 { return max(heldLeast, o.Scaled(cacheLimit)) }

func cacheSettings(o rig.Options) []string {
	return []string{fmt.Sprint("maxmemory ", cacheSize(o)), "maxmemory-policy allkeys-lru"}
}

// cacheLoad fills a cache and works on it. It returns the peak in bytes, and the keys evicted during that work.
type cacheLoad func(r *rig.Rig, s *server) (peak float64, evicted int)

func peakOfCache(load cacheLoad) rig.Runner {
	return rig.OnAllCores(func(r *rig.Rig) rig.Outcome {
		var evicted [2]float64
		out := r.Each(1, cacheSettings(r.Options), func(who int, s *server) float64 {
			peak, keys := load(r, s)
			evicted[who] = float64(keys)
			return peak / (1 << 20)
		})
		out.Note = fmt.Sprintf("%.0f, %.0f keys evicted", evicted[peer], evicted[ours])
		out.Add("evicted_keys", evicted)
		return out
	})
}

func evictedKeys(s *server) int { return s.Number("evicted_keys") }

// noise returns size bytes that do not compress. None of them is a placeholder of a request's template.
func noise(chance *rng.Source, size int) string {
	b := make([]byte, size)
	for i := range b {
		b[i] = '0' + byte(chance.Uint64()%(math.MaxUint8-'0'))
	}
	return string(b)
}

// writeValues stores total bytes under new keys, in values of that size. The keys have a TTL.
func writeValues(s *server, size int, total int64) {
	// All values are the same, which a compression dictionary would reduce to nothing. The peer has no such setting.
	s.Try("CONFIG", "SET", "value-compression", "no")
	args := []string{"SET", fmt.Sprint(size, ":############"), noise(rng.New(traffic.Seed), size), "EX", "3600"}
	traffic.ClosedLoop{
		Args: args, Conns: 4, Pipeline: max(1, 200_000/size), Total: total / int64(size), Numbers: traffic.Random(1e12),
	}.SendTo(s)
}

// fillAround fills the cache without evicting the keys that it has, which must have no TTL.
func fillAround(s *server, o rig.Options) {
	s.Run("CONFIG SET maxmemory-policy volatile-lru")
	writeValues(s, fillerSize, cacheSize(o))
}

func growValues(r *rig.Rig, s *server) (peak float64, evicted int) {
	for _, size := range []int{fillerSize, 50_000, 1_000_000} {
		writeValues(s, size, 2*cacheSize(r.Options))
	}
	return rig.PeakResident(s), evictedKeys(s)
}

func sortInFullCache(r *rig.Rig, s *server) (peak float64, evicted int) {
	for set := range sortClients {
		fill(s, fmt.Sprintf("SADD set:%d member:#########", set), r.Scaled(100_000))
	}
	fillAround(s, r.Options)
	before := evictedKeys(s)
	// LIMIT keeps unsent replies out of the figure. Both servers evict keys for those.
	traffic.ClosedLoop{
		Args: strings.Fields("SORT set:# ALPHA LIMIT 0 10"), Conns: sortClients, Pipeline: 1, Total: 10 * sortClients,
		Numbers: func(conn int) traffic.Numbers { return constant(conn) },
	}.SendTo(s)
	return rig.PeakResident(s), evictedKeys(s) - before
}

// constant is always the same number.
type constant uint64

func (c constant) Next() uint64 { return uint64(c) }

func saveDocuments(r *rig.Rig, s *server) (peak float64, evicted int) {
	documents, written := readDocuments(r.Inputs), 0
	writer := s.Dial()
	write := func() {
		rig.PipelineOK(writer, nextPipeline(documents, written))
		written += storePipeline
	}
	for evictedKeys(s) <= written/10 {
		write()
	}

	before := evictedKeys(s)
	s.Do("BGSAVE")
	saving := rig.InBackground(func() {
		bgsave.await(s, func() { peak = max(peak, rig.Footprint(s)) }) // the peer saves in a child process
	})
	for !saving.Ended() {
		write()
	}
	saving.Wait()
	return max(peak, rig.PeakResident(s)), evictedKeys(s) - before
}

func growthForDump(r *rig.Rig) rig.Outcome {
	return r.Each(1, cacheSettings(r.Options), func(_ int, s *server) float64 {
		chance := rng.New(traffic.Seed)
		sendAll(s, r.Scaled(95_000), func(i int) []string {
			return []string{"HSET", "hash", strconv.Itoa(i), noise(chance, 1000)}
		})
		fillAround(s, r.Options)
		before := rig.Resident(s)
		payload := s.Do("DUMP", "hash").Text
		return (rig.PeakResident(s) - before) / float64(len(payload))
	})
}
