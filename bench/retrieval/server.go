package retrieval

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/bench/host"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const pipeline = 50

// Server is an empty server with the commands of Redis Search.
type Server struct {
	*harness.Node
	Scorer string        // its name for BM25
	Quiet  time.Duration // how long it has to be idle to count as done with indexing
}

// Load indexes a corpus, and returns when the server's background work has ended.
func (s Server) Load(c *Corpus, index Index) *Engine {
	s.Run("FT.CREATE i SCHEMA %s", schema(c, index))
	before := s.resident()
	micros := s.micros(func() {
		s.send(writes(c, index))
		harness.Must(host.AwaitIdle(s.Process.Pid, s.Quiet))
	})
	documents := float64(len(c.Documents))
	return &Engine{
		corpus:   c,
		indexing: map[Figure]float64{Add: micros / documents, Bytes: (s.resident() - before) / documents},
		ask:      func(r request) answer { return s.ask(s.queries(c, r)) },
	}
}

func schema(c *Corpus, index Index) string {
	if index == Text {
		return "t TEXT"
	}
	const componentBytes = 4
	dimensions := len(c.Probes[0]) / componentBytes
	return fmt.Sprintf("c TAG v VECTOR HNSW 6 TYPE FLOAT32 DIM %d DISTANCE_METRIC COSINE", dimensions)
}

// writes returns the commands that store the documents. A document's key is its number.
func writes(c *Corpus, index Index) (commands [][]string) {
	for number, d := range c.Documents {
		fields := []string{"t", d.Text}
		if index == Vectors {
			fields = []string{"c", d.Tag, "v", string(d.Vector)}
		}
		commands = append(commands, append([]string{"HSET", strconv.Itoa(number)}, fields...))
	}
	return commands
}

func (s Server) queries(c *Corpus, r request) (commands [][]string) {
	search := func(query string, options ...string) {
		commands = append(commands, append([]string{"FT.SEARCH", "i", query, "NOCONTENT", "DIALECT", "2"}, options...))
	}
	if texts, isText := c.Words[r.Query]; isText {
		for _, words := range texts {
			search(strings.Join(words, "|"), "SCORER", s.Scorer)
		}
		return commands
	}

	filter := "*"
	if r.Query == NearestTagged {
		filter = "@c:{" + c.Tag + "}"
	}
	query := fmt.Sprintf("%s=>[KNN %d @v $q EF_RUNTIME %d]", filter, results, r.EF)
	for _, probe := range c.Probes {
		search(query, "PARAMS", "2", "q", string(probe))
	}
	return commands
}

func (s Server) ask(queries [][]string) (a answer) {
	var replies []testkit.Reply
	a.Micros = s.micros(func() { replies = s.send(queries) }) / float64(len(queries))
	for _, reply := range replies {
		var found []int
		for _, key := range reply.Elems[1:] { // the number of matches comes first
			found = append(found, int(key.Int()))
		}
		a.Found = append(a.Found, found)
	}
	return a
}

// send sends commands that must all succeed, and returns their replies.
func (s Server) send(commands [][]string) (replies []testkit.Reply) {
	for batch := range slices.Chunk(commands, pipeline) {
		replies = append(replies, s.Client().Pipeline(batch...)...)
	}
	if failed := slices.IndexFunc(replies, testkit.Reply.IsError); failed >= 0 {
		s.T().Fatalf("%s: %s", commands[failed][0], replies[failed])
	}
	return replies
}

// micros is the server's CPU time during work.
func (s Server) micros(work func()) float64 {
	before, err := host.CPUNanos(s.Process.Pid)
	harness.Must(err)
	work()
	after, err := host.CPUNanos(s.Process.Pid)
	harness.Must(err)
	return float64(after-before) / 1000
}

func (s Server) resident() float64 {
	bytes, err := host.Resident(s.Process.Pid)
	harness.Must(err)
	return bytes
}
