// Package vectorload fills a server with documents or vectors, queries them, and measures
// both. The vectors have 128 dimensions and lie in Gaussian clusters of about a hundred.
package vectorload

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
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

// run keeps its first error, and does nothing after it.
type run struct {
	Load
	conn    *client.Conn
	cpu     func() (int64, error)
	src     *rng.Source
	centres [][128]float64
	err     error
}

func dial(addr string) (*client.Conn, error) {
	socket, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	return client.NewConn(socket), nil
}

// Run puts size entries into the empty server at addr, and takes the best of some rounds of
// queries. cpu reads the server's CPU time in nanoseconds.
func (l Load) Run(addr string, cpu func() (int64, error), size int64, rounds int) (f Figures, err error) {
	r := &run{Load: l, cpu: cpu, src: rng.New(1), centres: make([][128]float64, max(size/100, 1))}
	if r.conn, err = dial(addr); err != nil {
		return f, err
	}
	defer r.conn.Close()
	for i := range len(r.centres) * 128 {
		r.centres[i/128][i%128] = r.normal()
	}
	empty, queries := r.memory(), min(size, l.queries)
	f[Longest], err = longestPing(addr, func() { f[Add] = r.micros(func() { r.fill(size) }) / float64(size) })
	f[Bytes], f[Search] = (r.memory()-empty)/float64(size), math.Inf(1)
	for range rounds {
		f[Search] = min(f[Search], r.micros(func() { r.send(l.search, queries) })/float64(queries))
	}
	if l.exact != "" {
		f[recall] = r.recall(min(size, 100))
	}
	return f, cmp.Or(r.err, err)
}

func (r *run) normal() float64 {
	return math.Sqrt(-2*math.Log(1-r.src.Float64())) * math.Cos(2*math.Pi*r.src.Float64())
}

func (r *run) vector() string {
	blob := make([]byte, 0, 512)
	for _, x := range &r.centres[r.src.Uint64n(uint64(len(r.centres)))] {
		blob = binary.LittleEndian.AppendUint32(blob, math.Float32bits(float32(x+0.35*r.normal())))
	}
	return string(blob)
}

func command(template string, i int64, blob string) []string {
	values := map[string]string{"BLOB": blob, "NAME": fmt.Sprint("doc:", i), "HALF": fmt.Sprint(i % 2), "GROUP": fmt.Sprint("g", i%100)}
	words := strings.Fields(template)
	for at, word := range words {
		words[at] = cmp.Or(values[word], strings.ReplaceAll(word, "~", " "))
	}
	return words
}

func (r *run) do(words ...string) (reply client.Reply) {
	if r.err == nil {
		reply, r.err = r.conn.Do(words...)
	}
	return reply
}

// send sends n commands in pipelines of 16.
func (r *run) send(template string, n int64) {
	var batch [][]string
	for i := int64(0); i < n && r.err == nil; i++ {
		batch = append(batch, command(template, i, r.vector()))
		if len(batch) == 16 || i == n-1 {
			replies, err := r.conn.Pipeline(batch...)
			for _, reply := range replies {
				err = cmp.Or(err, reply.Err)
			}
			batch, r.err = nil, err
		}
	}
}

func (r *run) memory() float64 {
	return float64(client.ParseInfo(r.do("INFO", "memory").Text).Int("used_memory"))
}

// micros is the server's CPU time during f.
func (r *run) micros(f func()) float64 {
	before, err1 := r.cpu()
	f()
	after, err2 := r.cpu()
	r.err = cmp.Or(r.err, err1, err2)
	return float64(after-before) / 1000
}

// fill returns when the server has come to rest.
func (r *run) fill(size int64) {
	const step, idleMicros = 50 * time.Millisecond, 10_000
	if r.create != "" {
		r.do(strings.Fields(r.create)...)
	}
	r.send(r.add, size)
	for busy := r.create != ""; busy && r.err == nil; {
		busy = r.micros(func() { time.Sleep(step) }) > idleMicros || r.do("FT.INFO", "i").Field("indexing").Text != "0"
	}
}

// longestPing is the longest reply, in milliseconds, that another client gets during f.
func longestPing(addr string, f func()) (longest float64, err error) {
	c, err := dial(addr)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	done := make(chan bool, 1)
	go func() { f(); done <- true }()
	for more := true; more; more = err == nil && len(done) == 0 {
		began := time.Now()
		_, err = c.Do("PING")
		longest = max(longest, time.Since(began).Seconds()*1000)
		time.Sleep(time.Millisecond)
	}
	<-done
	return longest, err
}

// recall is the share of the exact answers that the measured query finds.
func (r *run) recall(queries int64) float64 {
	var found, wanted float64
	for range queries {
		blob := r.vector()
		got := r.do(command(r.search, 0, blob)...).Texts()
		for _, name := range r.do(command(r.exact, 0, blob)...).Texts() {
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
