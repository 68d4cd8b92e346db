package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sigrun/bench/host"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var cacheCells = []cell{
	{"doc-mem", "cache", "B/key", low, times(0.97), times(0.9), bytesPerValue(1, asConfigured),
		"resident growth per JSON document, a package that apt knows, 10 s after SET with EX"},
	{"page-mem", "cache", "B/key", low, times(0.92), times(0.85), bytesPerValue(pageSize, asConfigured),
		"the same for pages of 20 documents"},
	{"doc-mem-zstd", "cache", "B/key", low, times(0.45), times(0.33), bytesPerValue(1, compressIdleValues),
		"documents with value-compression yes"},
	{"page-mem-zstd", "cache", "B/key", low, times(0.32), times(0.24), bytesPerValue(pageSize, compressIdleValues),
		"pages with value-compression yes"},
	{"doc-held-oom", "cache", "keys", high, times(2.2), times(3), documentsHeld("noeviction", writeUntilRefused),
		"documents that one client stores at full speed in a maxmemory of 64 MB, until the first OOM"},
	{"doc-held-lru", "cache", "keys", high, times(2.2), times(3), documentsHeld("allkeys-lru", writeUntilHalfEvicted),
		"documents that stay there with allkeys-lru, once as many have been evicted"},
	{"doc-get-zstd", "cache", cpuPerOpUnit, low, times(1.4), times(1.15), compressedGet,
		"GET of a compressed document, one at a time, each read once (peer: a plain one)"},
}

const (
	documentKey   = "cache:package:######"
	pageSize      = 20  // documents
	storePipeline = 100 // commands
	cacheIdle     = 10 * time.Second

	heldLimit = 64 << 20 // maxmemory; the peer fills it with about one copy of each document
	heldLeast = 8 << 20  // however small the scale: servers need room to work

	getsPerRound    = 30_000
	compressedField = "sigrun_compressed_values"
	compressedShare = 0.95 // of the documents, at least, or their GETs say little about compression
	compressionWait = 3 * time.Minute
)

// readDocuments returns all JSON documents.
func readDocuments(in inputs) []string {
	text := checked(os.ReadFile(filepath.Join(in.folder("documents"), "packages.jsonl")))
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// pages joins documents into JSON arrays of that size. A page of one is just the document.
func pages(documents []string, size int) (values []string) {
	if size == 1 {
		return documents
	}
	for page := range slices.Chunk(documents, size) {
		values = append(values, "["+strings.Join(page, ", ")+"]")
	}
	return values
}

// setValue returns the command that stores key i. The values repeat when there are more keys.
func setValue(values []string, i int) []string {
	key := fmt.Sprintf("%s%06d", strings.TrimRight(documentKey, "#"), i)
	return []string{"SET", key, values[i%len(values)], "EX", "3600"}
}

func storeValues(s *server, values []string, keys int64) {
	sendAll(s, keys, func(i int) []string { return setValue(values, i) })
}

// The ways to prepare Sigrun.
func asConfigured(*server) {}

func compressIdleValues(s *server) {
	if len(s.Run("CONFIG GET value-compression").Elems) == 0 {
		notRun("this build of Sigrun has no value-compression")
	}
	s.Run("CONFIG SET value-compression yes")
}

// bytesPerValue is the resident growth per value, some time after the last was stored.
func bytesPerValue(documentsPerValue int, prepare func(*server)) runner {
	return onAllCores(func(r *rig) outcome {
		values := pages(readDocuments(r.inputs), documentsPerValue)
		keys := min(r.scaled(int64(len(values))), int64(len(values)))
		servers := [2]*server{peer: r.start(r.kind(peer)), ours: r.start(r.kind(ours))}
		prepare(servers[ours])

		var empty [2]float64
		forBoth(func(who int) { empty[who] = settled(servers[who], r.options) })
		forBoth(func(who int) { storeValues(servers[who], values, keys) })
		time.Sleep(r.settling(cacheIdle))
		out := sample(1, func(who int) float64 { return (resident(servers[who]) - empty[who]) / float64(keys) }).least()

		raw := 0
		for _, value := range values[:keys] {
			raw += len(value)
		}
		mean := float64(raw) / float64(keys)
		out.note = fmt.Sprintf("%d values of %.0f bytes on average", keys, mean)
		out.more = map[string]float64{"values": float64(keys), "bytes_per_value": mean}
		return out
	})
}

// documentsHeld is the number of keys in a server that is full. Each server counts its memory in its own way, so the
// note says how much of it was resident.
func documentsHeld(policy string, write func(s *server, documents []string)) runner {
	return onAllCores(func(r *rig) outcome {
		documents := readDocuments(r.inputs)
		limit := max(heldLeast, r.scaled(heldLimit))
		var peak [2]float64
		settings := []string{fmt.Sprint("maxmemory ", limit), "maxmemory-policy " + policy}
		out := r.each(1, settings, func(who int, s *server) float64 {
			write(s, documents)
			peak[who] = peakResident(s) / 1e6
			return float64(s.Do("DBSIZE").Int())
		})
		out.note = fmt.Sprintf("peak resident size %.0f, %.0f MB", peak[peer], peak[ours])
		out.add("peak_resident_mb", peak)
		return out
	})
}

// nextPipeline returns the commands that store the keys from first on.
func nextPipeline(documents []string, first int) (commands [][]string) {
	for i := range storePipeline {
		commands = append(commands, setValue(documents, first+i))
	}
	return commands
}

func writeUntilRefused(s *server, documents []string) {
	for written := 0; ; written += storePipeline {
		replies := s.Client().Pipeline(nextPipeline(documents, written)...)
		refused := slices.IndexFunc(replies, testkit.Reply.IsError)
		if refused < 0 {
			continue
		}
		if !strings.HasPrefix(replies[refused].Text, "OOM") {
			failf("SET: %s", replies[refused].Text)
		}
		return
	}
}

func writeUntilHalfEvicted(s *server, documents []string) {
	for written := 0; written == 0 || int64(written) < 2*s.Do("DBSIZE").Int(); written += storePipeline {
		pipelineOK(s.Client(), nextPipeline(documents, written))
	}
}

// compressedGet reads each document only once, because one that is used often is stored plainly again.
func compressedGet(r *rig) outcome {
	documents := readDocuments(r.inputs)
	gets := r.scaled(getsPerRound)
	keys := gets * int64(r.rounds)
	servers := [2]*server{peer: r.start(r.kind(peer)), ours: r.start(r.kind(ours))}
	compressIdleValues(servers[ours])
	forBoth(func(who int) { storeValues(servers[who], documents, keys) })

	share := func() float64 { return servers[ours].Info("sigrun").Float(r.cell, compressedField) / float64(keys) }
	compressed := func() bool { return share() >= compressedShare }
	if r.meaningful() {
		pollUntil(lookEvery, compressionWait, "the compression of the documents", compressed)
	}
	harness.Must(host.AwaitIdle(servers[ours].Process.Pid, r.settling(time.Second)))

	orders := [2]*scattered{{n: uint64(keys)}, {n: uint64(keys)}}
	least := share()
	out := sample(r.rounds, func(who int) float64 {
		micros, _ := cpuPerOp(servers[who], closedLoop{
			args: []string{"GET", documentKey}, conns: speedConns, pipeline: 1, total: gets, noNils: true,
			numbers: func(int) numbers { return orders[who] },
		})
		least = min(least, share())
		return micros
	}).least()
	if r.meaningful() && least < compressedShare {
		failf("only %.0f %% of the documents have stayed compressed", 100*least)
	}
	out.note = fmt.Sprintf("at least %.0f %% were compressed throughout", 100*least)
	return out
}

// scattered goes through all numbers below n, in large steps. Connections may share it.
type scattered struct {
	n     uint64
	drawn atomic.Uint64
}

func (s *scattered) next() uint64 {
	const step = 2654435761 // a prime, so it has no factor in common with any smaller n
	return s.drawn.Add(1) * step % s.n
}
