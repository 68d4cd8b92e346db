package cells

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var (
	ofIndex  = sharedRun(indexLoad, rig.WithModules)
	ofLarge  = sharedRun(filteredLoad, rig.WithModules)
	ofSet    = sharedRun(vectorSetLoad, rig.WithRedis)
	ofGroups = sharedRun(groupsLoad, rig.WithModules)
)

var vectorCells = []Cell{
	{"knn", "vectors", CPUPerOpUnit, low, Times(0.6), Times(0.4), ofIndex(searchCPU),
		"the 10 nearest of 20,000 × 128, EF 50"},
	{"knn-add", "vectors", CPUPerOpUnit, low, Times(0.8), Times(0.5), ofIndex(addCPU),
		"HSET of a vector, with its place in the graph"},
	{"knn-add-max", "vectors", "ms", low, Flat(5), Flat(2), ofIndex(addWait),
		"longest reply of another client meanwhile"},
	{"knn-mem", "vectors", "B/key", low, Times(0.6), Times(0.45), ofIndex(entryBytes),
		"used_memory per vector, with its hash"},
	{"knn-1m", "vectors-1m", CPUPerOpUnit, low, Times(0.6), Times(0.4), ofLarge(searchCPU),
		"the 10 nearest of 1 M × 128, half filtered out"},
	{"vsim", "vectorsets", CPUPerOpUnit, low, Times(0.7), Times(0.5), ofSet(searchCPU),
		"VSIM in 20,000 × 128 with Q8, EF 50"},
	{"vadd", "vectorsets", CPUPerOpUnit, low, Times(1), Times(0.5), ofSet(addCPU), "VADD to that set"},
	{"vadd-mem", "vectorsets", "B/key", low, Times(0.7), Times(0.5), ofSet(entryBytes),
		"used_memory per element"},
	{"groupby", "search", CPUPerOpUnit, low, Times(0.4), Times(0.2), ofGroups(searchCPU),
		"GROUPBY over 20,000 hashes"},
}

// sharedRun makes cells that each show one figure of the same run of a load.
func sharedRun(l vectorLoad, withPeer func(rig.Runner) rig.Runner) func(vectorFigure) rig.Runner {
	run := rig.Once(func(r *rig.Rig) (figures [2]vectorFigures) {
		r.Each(1, nil, func(who int, s *server) float64 {
			figures[who] = l.run(s, r.Scaled(l.size), r.Rounds)
			return 0
		})
		return figures
	})
	return func(which vectorFigure) rig.Runner {
		return withPeer(func(r *rig.Rig) rig.Outcome {
			figures := run(r)
			note := l.note(which, figures[peer], figures[ours])
			return rig.Outcome{Peer: figures[peer][which], Ours: figures[ours][which], Note: note}
		})
	}
}

// vectorLoad is what to send. In its commands "~" is a blank within a word, and BLOB a new vector.
// NAME, HALF and GROUP come from the command's number.
type vectorLoad struct {
	size                       int64
	queries                    int64
	create, add, search, exact string
}

const (
	createHNSW = "FT.CREATE i SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM 128 DISTANCE_METRIC L2"
	vsim       = "VSIM s FP32 BLOB NOTHREAD "
)

func knn(filter, option string) string {
	return "FT.SEARCH i " + filter + "=>[KNN~10~@v~$q~" + option + "] PARAMS 2 q BLOB NOCONTENT DIALECT 2 TIMEOUT 0"
}

// The loads.
var (
	indexLoad = vectorLoad{20_000, 2000, createHNSW, "HSET NAME v BLOB",
		knn("*", "EF_RUNTIME~50"), knn("*", "EF_RUNTIME~5000")}
	filteredLoad = vectorLoad{1_000_000, 2000, createHNSW + " half TAG", "HSET NAME v BLOB half HALF",
		knn("@half:{1}", "EF_RUNTIME~50"), knn("@half:{1}", "HYBRID_POLICY~ADHOC_BF")}
	vectorSetLoad = vectorLoad{20_000, 2000, "", "VADD s FP32 BLOB NAME", vsim + "EF 50", vsim + "TRUTH"}
	groupsLoad    = vectorLoad{20_000, 10, "FT.CREATE i SCHEMA g TAG n NUMERIC", "HSET NAME g GROUP n HALF",
		"FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 REDUCE AVG 1 @n TIMEOUT 0", ""}
)

// vectorFigure is something that a run measures.
type vectorFigure int

// The figures. The first three are of filling the server.
const (
	addCPU     vectorFigure = iota // microseconds of CPU, background work included
	addWait                        // milliseconds that another client waited
	entryBytes                     // of used_memory for each entry
	searchCPU                      // microseconds of CPU
	recall
)

// vectorFigures are the results of one run.
type vectorFigures [recall + 1]float64

// note is what a reader must know to compare a figure.
func (l vectorLoad) note(which vectorFigure, peer, ours vectorFigures) string {
	if which != searchCPU || l.exact == "" {
		return ""
	}
	return fmt.Sprintf("recall %.3f, %.3f", peer[recall], ours[recall])
}

// The vectors lie in Gaussian clusters.
const (
	dimensions     = 128
	clusterSize    = 100
	spread         = 0.35 // the standard deviation within a cluster; that of the centres is 1
	vectorPipeline = 16
)

type vectorRun struct {
	vectorLoad
	server  *server
	src     *rng.Source
	centres [][dimensions]float64
}

// run puts size entries into an empty server, and takes the best of some rounds of queries.
func (l vectorLoad) run(s *server, size int64, rounds int) (f vectorFigures) {
	r := &vectorRun{vectorLoad: l, server: s, src: rng.New(1)}
	r.centres = make([][dimensions]float64, max(size/clusterSize, 1))
	for i := range r.centres {
		for j := range dimensions {
			r.centres[i][j] = r.normal()
		}
	}

	empty := rig.UsedMemory(r.server)
	f[addWait] = longestPing(s.Dial(), func() {
		f[addCPU] = r.micros(func() { r.fill(size) }) / float64(size)
	})
	f[entryBytes] = (rig.UsedMemory(r.server) - empty) / float64(size)

	queries := min(size, l.queries)
	f[searchCPU] = math.Inf(1)
	for range rounds {
		micros := r.micros(func() { r.send(l.search, queries) })
		f[searchCPU] = min(f[searchCPU], micros/float64(queries))
	}
	if l.exact != "" {
		f[recall] = r.recall(min(size, 100))
	}
	return f
}

// normal draws from the standard normal distribution, by the Box-Muller transform.
func (r *vectorRun) normal() float64 {
	return math.Sqrt(-2*math.Log(1-r.src.Float64())) * math.Cos(2*math.Pi*r.src.Float64())
}

func (r *vectorRun) vector() string {
	blob := make([]byte, 0, 4*dimensions)
	for _, x := range &r.centres[r.src.Uint64n(uint64(len(r.centres)))] {
		blob = binary.LittleEndian.AppendUint32(blob, math.Float32bits(float32(x+spread*r.normal())))
	}
	return string(blob)
}

func vectorCommand(template string, i int64, blob string) []string {
	values := map[string]string{
		"BLOB":  blob,
		"NAME":  fmt.Sprint("doc:", i),
		"HALF":  fmt.Sprint(i % 2),
		"GROUP": fmt.Sprint("g", i%100),
	}
	words := strings.Fields(template)
	for at, word := range words {
		words[at] = cmp.Or(values[word], strings.ReplaceAll(word, "~", " "))
	}
	return words
}

// send sends n commands in pipelines.
func (r *vectorRun) send(template string, n int64) {
	var batch [][]string
	for i := range n {
		batch = append(batch, vectorCommand(template, i, r.vector()))
		if len(batch) < vectorPipeline && i < n-1 {
			continue
		}
		rig.PipelineOK(r.server.Client(), batch)
		batch = nil
	}
}

// micros is the server's CPU time during f.
func (r *vectorRun) micros(f func()) float64 {
	before := rig.CPUNanos(r.server)
	f()
	return float64(rig.CPUNanos(r.server)-before) / 1000
}

// fill returns when the server has come to rest.
func (r *vectorRun) fill(size int64) {
	if r.create == "" {
		r.send(r.add, size)
		return
	}
	r.server.Run("%s", r.create)
	r.send(r.add, size)
	for r.indexes() {
	}
}

// indexes watches the server for a moment, and reports whether it is still at work on the index.
func (r *vectorRun) indexes() bool {
	const moment, idleMicros = 50 * time.Millisecond, 10_000
	if r.micros(func() { time.Sleep(moment) }) > idleMicros {
		return true
	}
	indexing, _ := r.server.Do("FT.INFO", "i").Get("indexing")
	return indexing.Text != "0"
}

// longestPing is the longest reply, in milliseconds, that c gets during f.
func longestPing(c *testkit.Client, f func()) (longest float64) {
	done := make(chan error, 1)
	go func() { done <- harness.Try(f) }()
	for more := true; more; more = len(done) == 0 {
		began := time.Now()
		c.MustDo("PING")
		longest = max(longest, time.Since(began).Seconds()*1000)
		time.Sleep(time.Millisecond)
	}
	harness.Must(<-done)
	return longest
}

// recall is the share of the exact answers that the measured query finds.
func (r *vectorRun) recall(queries int64) float64 {
	var found, wanted float64
	for range queries {
		blob := r.vector()
		got := r.server.Do(vectorCommand(r.search, 0, blob)...).Texts()
		for _, name := range r.server.Do(vectorCommand(r.exact, 0, blob)...).Texts() {
			if !strings.HasPrefix(name, "doc:") {
				continue
			}
			wanted++
			if slices.Contains(got, name) {
				found++
			}
		}
	}
	return found / wanted
}
