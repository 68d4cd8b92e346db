package cells

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sigrun/bench/host"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var cacheCells = []Cell{
	{"doc-mem", "cache", "B/key", low, Times(0.97), Times(0.9), bytesPerValue(1, asConfigured),
		"resident growth per JSON document, a package that apt knows, 10 s after SET with EX"},
	{"page-mem", "cache", "B/key", low, Times(0.92), Times(0.85), bytesPerValue(pageSize, asConfigured),
		"the same for pages of 20 documents"},
	{"doc-mem-zstd", "cache", "B/key", low, Times(0.45), Times(0.33), bytesPerValue(1, compressIdleValues),
		"documents with value-compression yes"},
	{"page-mem-zstd", "cache", "B/key", low, Times(0.32), Times(0.24), bytesPerValue(pageSize, compressIdleValues),
		"pages with value-compression yes"},
	{"doc-held-oom", "cache", "keys", high, Times(2.2), Times(3), documentsHeld("noeviction", writeUntilRefused),
		"documents that one client stores at full speed in a maxmemory of 64 MB, until the first OOM"},
	{"doc-held-lru", "cache", "keys", high, Times(2.2), Times(3), documentsHeld("allkeys-lru", writeUntilHalfEvicted),
		"documents that stay there with allkeys-lru, once as many have been evicted"},
	{"doc-get-zstd", "cache", CPUPerOpUnit, low, Times(1.4), Times(1.15), compressedGet,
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
func readDocuments(in rig.Inputs) []string {
	text := rig.Checked(os.ReadFile(filepath.Join(in.Folder("documents"), "packages.jsonl")))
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
		rig.NotRun("this build of Sigrun has no value-compression")
	}
	s.Run("CONFIG SET value-compression yes")
}

// bytesPerValue is the resident growth per value, some time after the last was stored.
func bytesPerValue(documentsPerValue int, prepare func(*server)) rig.Runner {
	return rig.OnAllCores(func(r *rig.Rig) rig.Outcome {
		values := pages(readDocuments(r.Inputs), documentsPerValue)
		keys := min(r.Scaled(int64(len(values))), int64(len(values)))
		servers := [2]*server{peer: r.Start(r.Kind(peer)), ours: r.Start(r.Kind(ours))}
		prepare(servers[ours])

		var empty [2]float64
		rig.ForBoth(func(who int) { empty[who] = settled(servers[who], r.Options) })
		rig.ForBoth(func(who int) { storeValues(servers[who], values, keys) })
		time.Sleep(r.Settling(cacheIdle))
		out := rig.Sample(1, func(who int) float64 {
			return (rig.Resident(servers[who]) - empty[who]) / float64(keys)
		}).Least()

		raw := 0
		for _, value := range values[:keys] {
			raw += len(value)
		}
		mean := float64(raw) / float64(keys)
		out.Note = fmt.Sprintf("%d values of %.0f bytes on average", keys, mean)
		out.More = map[string]float64{"values": float64(keys), "bytes_per_value": mean}
		return out
	})
}

// documentsHeld is the number of keys in a server that is full. Each server counts its memory in its own way, so the
// note says how much of it was resident.
func documentsHeld(policy string, write func(s *server, documents []string)) rig.Runner {
	return rig.OnAllCores(func(r *rig.Rig) rig.Outcome {
		documents := readDocuments(r.Inputs)
		limit := max(heldLeast, r.Scaled(heldLimit))
		var peak [2]float64
		settings := []string{fmt.Sprint("maxmemory ", limit), "maxmemory-policy " + policy}
		out := r.Each(1, settings, func(who int, s *server) float64 {
			write(s, documents)
			peak[who] = rig.PeakResident(s) / 1e6
			return float64(s.Do("DBSIZE").Int())
		})
		out.Note = fmt.Sprintf("peak resident size %.0f, %.0f MB", peak[peer], peak[ours])
		out.Add("peak_resident_mb", peak)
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
			rig.Failf("SET: %s", replies[refused].Text)
		}
		return
	}
}

func writeUntilHalfEvicted(s *server, documents []string) {
	for written := 0; written == 0 || int64(written) < 2*s.Do("DBSIZE").Int(); written += storePipeline {
		rig.PipelineOK(s.Client(), nextPipeline(documents, written))
	}
}

// compressedGet reads each document only once, because one that is used often is stored plainly again.
func compressedGet(r *rig.Rig) rig.Outcome {
	documents := readDocuments(r.Inputs)
	gets := r.Scaled(getsPerRound)
	keys := gets * int64(r.Rounds)
	servers := [2]*server{peer: r.Start(r.Kind(peer)), ours: r.Start(r.Kind(ours))}
	compressIdleValues(servers[ours])
	rig.ForBoth(func(who int) { storeValues(servers[who], documents, keys) })

	share := func() float64 {
		return servers[ours].Info("sigrun").Float(r.Scope, compressedField) / float64(keys)
	}
	compressed := func() bool { return share() >= compressedShare }
	if r.Meaningful() {
		rig.PollUntil(lookEvery, compressionWait, "the compression of the documents", compressed)
	}
	harness.Must(host.AwaitIdle(servers[ours].Process.Pid, r.Settling(time.Second)))

	orders := [2]*scattered{{n: uint64(keys)}, {n: uint64(keys)}}
	least := share()
	out := rig.Sample(r.Rounds, func(who int) float64 {
		micros, _ := cpuPerOp(servers[who], traffic.ClosedLoop{
			Args: []string{"GET", documentKey}, Conns: speedConns, Pipeline: 1, Total: gets, NoNils: true,
			Numbers: func(int) traffic.Numbers { return orders[who] },
		})
		least = min(least, share())
		return micros
	}).Least()
	if r.Meaningful() && least < compressedShare {
		rig.Failf("only %.0f %% of the documents have stayed compressed", 100*least)
	}
	out.Note = fmt.Sprintf("at least %.0f %% were compressed throughout", 100*least)
	return out
}

// scattered goes through all numbers below n, in large steps. Connections may share it.
type scattered struct {
	n     uint64
	drawn atomic.Uint64
}

func (s *scattered) Next() uint64 {
	const step = 2654435761 // a prime, so it has no factor in common with any smaller n
	return s.drawn.Add(1) * step % s.n
}
