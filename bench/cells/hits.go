package cells

import (
	"container/list"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
)

// These cells have no peer. Valkey's LRU clock ticks in seconds, so at the speed of a replay it evicts almost at
// random. Given time, it misses as often as exact LRU, which is computed here instead.
var hitCells = []Cell{
	{"hits", "misses", "× LRU", low, Flat(0.97), Flat(0.93), onTraces(userTraces, missesToLRU, geometricMean),
		"misses of allkeys-adaptive ÷ exact LRU with as many keys, on the traces of -traces; geometric mean"},
	{"hits-2x", "misses", "points", low, Flat(3), Flat(1), onTraces(userTraces, forecastError, slices.Max),
		"the worst error of the predicted hit ratio at twice the memory, on the same traces"},
	{"hits-zipf", "misses", "× LRU", low, Flat(1.06), Flat(1.00), onTraces(zipfTrace, missesToLRU, slices.Max),
		"hits on a synthetic trace with drifting popularity and scans; the worse of two sizes"},
	{"hits-zipf-2x", "misses", "points", low, Flat(3), Flat(1), onTraces(zipfTrace, forecastError, slices.Max),
		"hits-2x on that trace"},
	{"hits-churn", "misses", "× LRU", low, Flat(1.06), Flat(1.00), onTraces(zipfTrace, missesWithChurn, slices.Max),
		"hits-zipf with deletes, TTLs, and locks with reused names"},
}

const (
	traceValue     = 1000 // bytes
	traceKeyBytes  = 1050 // about what a key takes in all
	traceBatch     = 32
	traceLeastKeys = 1000 // in a cache
)

// traceShares are the sizes of the caches, as shares of a trace's distinct keys.
var traceShares = []float64{0.05, 0.2}

// keyTrace is the keys of a sequence of requests, numbered from 0 in the order of their first use.
type keyTrace []int

func parseTrace(text string) (trace keyTrace) {
	numbers := map[string]int{}
	for line := range strings.Lines(text) {
		if _, known := numbers[line]; !known {
			numbers[line] = len(numbers)
		}
		trace = append(trace, numbers[line])
	}
	return trace
}

// userTraces returns the traces in the folder of -traces, by name.
func userTraces(o rig.Options) map[string]keyTrace {
	if o.Traces == "" {
		rig.NotRun("-traces names no folder")
	}
	traces := map[string]keyTrace{}
	for _, file := range rig.Checked(os.ReadDir(o.Traces)) {
		if name, ok := strings.CutSuffix(file.Name(), ".txt.xz"); ok {
			unpack := exec.Command(rig.NeedProgram("xz"), "-dc", filepath.Join(o.Traces, file.Name()))
			traces[name] = parseTrace(string(rig.Checked(unpack.Output())))
		}
	}
	if len(traces) == 0 {
		rig.NotRun(o.Traces + " has no file NAME.txt.xz")
	}
	return traces
}

// zipfTrace draws from a Zipf distribution in which each key is replaced by a new one three times. A tenth of the time
// goes to scans of keys that never return.
func zipfTrace(o rig.Options) map[string]keyTrace {
	requests := max(o.Scaled(500_000), 30_000)
	ranks, lifetime := newZipf(rng.New(traffic.Seed), float64(requests/5), evictSkew), requests/3
	var text strings.Builder
	for i := range requests {
		if scanning := i/1000%10 == 9; scanning {
			fmt.Fprintln(&text, "scan", i)
			continue
		}
		rank := ranks.next()
		age := rank * 7919 % lifetime // spreads the replacements over time
		fmt.Fprintln(&text, rank, (i+age)/lifetime)
	}
	return map[string]keyTrace{"zipf": parseTrace(text.String())}
}

// onTraces measures each trace with each size of cache, and sums the figures up.
func onTraces(
	load func(rig.Options) map[string]keyTrace,
	measure func(r *rig.Rig, trace keyTrace, bytes int) float64,
	summary func([]float64) float64,
) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		each := map[string]float64{}
		for name, trace := range load(r.Options) {
			if len(trace) == 0 {
				rig.Failf("the trace %s is empty", name)
			}
			for _, share := range traceShares {
				keys := max(traceLeastKeys, int(share*float64(slices.Max(trace)+1)))
				each[fmt.Sprint(name, "-", keys)] = measure(r, trace, keys*traceKeyBytes)
			}
		}
		figures := slices.Collect(maps.Values(each))
		note := fmt.Sprintf("%d cases, from %.3f to %.3f", len(figures), slices.Min(figures), slices.Max(figures))
		return rig.Outcome{Peer: rig.None, Ours: summary(figures), Note: note, More: each}
	}
}

func geometricMean(figures []float64) float64 {
	logs := 0.0
	for _, figure := range figures {
		logs += math.Log(figure)
	}
	return math.Exp(logs / float64(len(figures)))
}

// startAdaptive starts a cache with room for so many bytes of data.
func startAdaptive(r *rig.Rig, bytes int) *server {
	s := r.Start(r.Kind(ours), "maxmemory-policy allkeys-adaptive", "value-compression no")
	s.Run("CONFIG SET maxmemory %d", s.Number("used_memory")-s.Number("mem_not_counted_for_evict")+bytes)
	return s
}

func missesToLRU(r *rig.Rig, trace keyTrace, bytes int) float64 {
	s := startAdaptive(r, bytes)
	defer rig.Stop(s)
	misses := trace.replay(s)
	return float64(misses) / float64(trace.lruMisses(int(s.Do("DBSIZE").Int())))
}

// missesWithChurn is missesToLRU for keys with a TTL. Each batch runs under a lock, and an evicted lock counts as a
// miss. After the batch, its first key is deleted and its last key expires.
func missesWithChurn(r *rig.Rig, trace keyTrace, bytes int) float64 {
	s := startAdaptive(r, bytes)
	defer rig.Stop(s)
	for batch := range slices.Chunk(trace, traceBatch) {
		first, last := traceKey(batch[0]), traceKey(batch[len(batch)-1])
		lock := "lock:" + first
		s.Do("SET", lock, "owner", "NX", "EX", "3600")
		batch.replayBatch(s, "EX", "3600")
		rig.PipelineOK(s.Client(), [][]string{{"GETDEL", lock}, {"DEL", first}, {"PEXPIRE", last, "0"}})
	}
	model := newExactLRU(int(s.Do("DBSIZE").Int()))
	for batch := range slices.Chunk(trace, traceBatch) {
		model.request(batch)
		model.remove(batch[0])
		model.remove(batch[len(batch)-1])
	}
	return float64(s.Number("keyspace_misses")) / float64(model.misses)
}

// forecastError compares a server's prediction with a second server that has twice its maxmemory, in percentage points.
func forecastError(r *rig.Rig, trace keyTrace, bytes int) float64 {
	s, twice := startAdaptive(r, bytes), startAdaptive(r, bytes)
	defer rig.Stop(s)
	defer rig.Stop(twice)
	twice.Run("CONFIG SET maxmemory %d", 2*s.Number("maxmemory"))
	trace.replay(s)
	updated := time.After(1500 * time.Millisecond) // the prediction is updated once a second
	actual := 1 - float64(trace.replay(twice))/float64(len(trace))
	<-updated
	return 100 * math.Abs(s.Info("sigrun").Float(s.T(), "sigrun_hit_ratio_2x_memory")-actual)
}

// replay sends GET for each request, and SET after a miss. It returns the number of misses.
func (trace keyTrace) replay(s *server) (misses int) {
	for batch := range slices.Chunk(trace, traceBatch) {
		batch.replayBatch(s)
	}
	return s.Number("keyspace_misses")
}

func traceKey(key int) string { return fmt.Sprintf("key:%08d", key) }

// replayBatch replays a few requests in two pipelines.
func (trace keyTrace) replayBatch(s *server, setOptions ...string) {
	value := strings.Repeat("v", traceValue)
	// A key's second request in a batch has to wait for the SET that its first one may cause.
	var firsts, sets, repeats [][]string
	for i, key := range trace {
		get := []string{"GET", traceKey(key)}
		if slices.Contains(trace[:i], key) {
			repeats = append(repeats, get)
		} else {
			firsts = append(firsts, get)
		}
	}
	for i, reply := range rig.PipelineOK(s.Client(), firsts) {
		if reply.Nil {
			sets = append(sets, append([]string{"SET", firsts[i][1], value}, setOptions...))
		}
	}
	rig.PipelineOK(s.Client(), append(sets, repeats...))
}

// lruMisses is the number of misses of an exact LRU cache of so many keys.
func (trace keyTrace) lruMisses(keys int) int {
	cache := newExactLRU(keys)
	cache.request(trace)
	return cache.misses
}

// exactLRU is a model of a cache with a fixed number of keys.
type exactLRU struct {
	capacity, misses int
	order            list.List
	held             map[int]*list.Element
}

func newExactLRU(keys int) *exactLRU { return &exactLRU{capacity: keys, held: map[int]*list.Element{}} }

func (c *exactLRU) request(trace keyTrace) {
	for _, key := range trace {
		if e := c.held[key]; e != nil {
			c.order.MoveToBack(e)
			continue
		}
		c.misses++
		c.held[key] = c.order.PushBack(key)
		if c.order.Len() > c.capacity {
			c.remove(c.order.Front().Value.(int))
		}
	}
}

func (c *exactLRU) remove(key int) {
	if e := c.held[key]; e != nil {
		c.order.Remove(e)
		delete(c.held, key)
	}
}
