// Package vectorload fills a server with documents or vectors, queries them, and measures
// both. The vectors have 128 dimensions and lie in Gaussian clusters of about a hundred.
package vectorload

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// Load is what to send. In its commands "~" is a blank within a word, and BLOB a new vector.
// NAME, HALF and GROUP come from the command's number.
type Load struct {
	Size                       int64
	queries                    int64
	create, add, search, exact string
}

const (
	create = "FT.CREATE i SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM 128 DISTANCE_METRIC L2"
	vsim   = "VSIM s FP32 BLOB NOTHREAD "
)

func knn(filter, option string) string {
	return "FT.SEARCH i " + filter + "=>[KNN~10~@v~$q~" + option + "] PARAMS 2 q BLOB NOCONTENT DIALECT 2 TIMEOUT 0"
}

// The loads.
var (
	Index    = Load{20_000, 2000, create, "HSET NAME v BLOB", knn("*", "EF_RUNTIME~50"), knn("*", "EF_RUNTIME~5000")}
	Filtered = Load{1_000_000, 2000, create + " half TAG", "HSET NAME v BLOB half HALF",
		knn("@half:{1}", "EF_RUNTIME~50"), knn("@half:{1}", "HYBRID_POLICY~ADHOC_BF")}
	Set    = Load{20_000, 2000, "", "VADD s FP32 BLOB NAME", vsim + "EF 50", vsim + "TRUTH"}
	Groups = Load{20_000, 10, "FT.CREATE i SCHEMA g TAG n NUMERIC", "HSET NAME g GROUP n HALF",
		"FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 REDUCE AVG 1 @n TIMEOUT 0", ""}
)

// Figure is something that a run measures.
type Figure int

// The figures. The first three are of filling the server.
const (
	Add     Figure = iota // microseconds of CPU, background work included
	Longest               // milliseconds that another client waited
	Bytes                 // of used_memory for each entry
	Search                // microseconds of CPU
	recall
)

// Figures are the results of one run.
type Figures [recall + 1]float64

// Note is what a reader must know to compare a figure.
func (l Load) Note(which Figure, peer, ours Figures) string {
	if which != Search || l.exact == "" {
		return ""
	}
	return fmt.Sprintf("recall %.3f, %.3f", peer[recall], ours[recall])
}

const (
	dimensions  = 128
	clusterSize = 100
	spread      = 0.35 // the standard deviation within a cluster; that of the centres is 1
	pipeline    = 16
)

type run struct {
	Load
	server  *harness.Node
	cpu     func() int64
	src     *rng.Source
	centres [][dimensions]float64
}

// Run puts size entries into an empty server, and takes the best of some rounds of queries. cpu reads the server's CPU
// time in nanoseconds. It must run under harness.Try.
func (l Load) Run(server *harness.Node, cpu func() int64, size int64, rounds int) (f Figures) {
	r := &run{Load: l, server: server, cpu: cpu, src: rng.New(1)}
	r.centres = make([][dimensions]float64, max(size/clusterSize, 1))
	for i := range r.centres {
		for j := range dimensions {
			r.centres[i][j] = r.normal()
		}
	}

	empty := r.memory()
	f[Longest] = longestPing(server.Dial(), func() {
		f[Add] = r.micros(func() { r.fill(size) }) / float64(size)
	})
	f[Bytes] = (r.memory() - empty) / float64(size)

	queries := min(size, l.queries)
	f[Search] = math.Inf(1)
	for range rounds {
		micros := r.micros(func() { r.send(l.search, queries) })
		f[Search] = min(f[Search], micros/float64(queries))
	}
	if l.exact != "" {
		f[recall] = r.recall(min(size, 100))
	}
	return f
}

// normal draws from the standard normal distribution, by the Box-Muller transform.
func (r *run) normal() float64 {
	return math.Sqrt(-2*math.Log(1-r.src.Float64())) * math.Cos(2*math.Pi*r.src.Float64())
}

func (r *run) vector() string {
	blob := make([]byte, 0, 4*dimensions)
	for _, x := range &r.centres[r.src.Uint64n(uint64(len(r.centres)))] {
		blob = binary.LittleEndian.AppendUint32(blob, math.Float32bits(float32(x+spread*r.normal())))
	}
	return string(blob)
}

func command(template string, i int64, blob string) []string {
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
func (r *run) send(template string, n int64) {
	var batch [][]string
	for i := range n {
		batch = append(batch, command(template, i, r.vector()))
		if len(batch) < pipeline && i < n-1 {
			continue
		}
		for _, reply := range r.server.Client().Pipeline(batch...) {
			if reply.IsError() {
				r.server.T().Fatalf("%s: %s", batch[0][0], reply)
			}
		}
		batch = nil
	}
}

func (r *run) memory() float64 { return r.server.Info("memory").Float(r.server.T(), "used_memory") }

// micros is the server's CPU time during f.
func (r *run) micros(f func()) float64 {
	before := r.cpu()
	f()
	return float64(r.cpu()-before) / 1000
}

// fill returns when the server has come to rest.
func (r *run) fill(size int64) {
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
func (r *run) indexes() bool {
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
func (r *run) recall(queries int64) float64 {
	var found, wanted float64
	for range queries {
		blob := r.vector()
		got := r.server.Do(command(r.search, 0, blob)...).Texts()
		for _, name := range r.server.Do(command(r.exact, 0, blob)...).Texts() {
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
