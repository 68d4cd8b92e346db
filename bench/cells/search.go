package cells

import (
	"fmt"
	"math"
	"strings"

	"sigrun/bench/rig"
	"sigrun/internal/base/rng"
)

var searchCells = []Cell{
	searchCell("search-hset", CPUPerOpUnit, 0.5, 0.3, indexing,
		"HSET of an indexed text of 40 words, a tag and a number"),
	searchCell("search-mem", "B/key", 0.7, 0.6, articleBytes, "resident growth per such hash"),
	searchCell("search-rare", CPUPerOpUnit, 0.6, 0.4, searching(10_000, rareWord),
		"FT.SEARCH for a word that about 10 of 20,000 have"),
	searchCell("search-common", CPUPerOpUnit, 0.6, 0.4, searching(500, commonWord), "for a word that 19,000 have"),
	{"search-phrase", "search", CPUPerOpUnit, low, NoLimit, NoLimit,
		rig.WithModules(rig.OnFreshServers(searching(200, commonPhrase))), "for a phrase of two such words"},
	searchCell("search-tag", CPUPerOpUnit, 0.6, 0.4, searching(10_000, someTag), "for a tag that 200 have"),
	searchCell("search-range", CPUPerOpUnit, 0.6, 0.4, searching(10_000, someRange), "for a range of 200"),
	{"search-restart", "search", "s", low, Times(0.2), Times(0.1), rig.WithModules(searchRestart),
		"from the start to the first correct answer, with 1 M such hashes"},
}

func searchCell(name, unit string, bar, goal float64, measure func(*server, rig.Options) float64, about string) Cell {
	return Cell{name, "search", unit, low, Times(bar), Times(goal), rig.WithModules(rig.OnFreshServers(measure)), about}
}

const (
	articles     = 20_000
	articleWords = 40
	articleTags  = 100
	vocabulary   = 20_000
)

// The queries, by their number.
func rareWord(i int) string { return articleWord(5000 + i%5000) }
func commonWord(int) string { return articleWord(1) }
func someTag(i int) string  { return fmt.Sprintf("@tag:{t%d}", i%articleTags) }

func commonPhrase(int) string { return `"` + articleWord(1) + " " + articleWord(3) + `"` }

func someRange(i int) string {
	const width = 200
	from := i * 37 % (articles - width)
	return fmt.Sprintf("@n:[%d (%d]", from, from+width)
}

// articleWord spells the word of a rank. Three in eight have an ending that stemming removes.
func articleWord(rank int) string {
	word := ""
	for n := rank + 60; n > 0; n /= 60 {
		word += string([]byte{"bdfgklmnprtv"[n%12], "aeiou"[n/12%5]})
	}
	return word + []string{"k", "k", "ks", "k", "king", "k", "ked", "k"}[rank%8]
}

// sendAll sends n commands in pipelines of 100, and returns the server's microseconds for each.
func sendAll(s *server, n int64, command func(i int) []string) float64 {
	const pipeline = 100
	before := rig.CPUNanos(s)
	var batch [][]string
	for i := range int(n) {
		batch = append(batch, command(i))
		if len(batch) == pipeline || i == int(n)-1 {
			rig.PipelineOK(s.Client(), batch)
			batch = batch[:0]
		}
	}
	return float64(rig.CPUNanos(s)-before) / float64(n) / 1000
}

// indexArticles writes texts whose words follow Zipf's law. The first word is in most of them.
func indexArticles(s *server, n int64) (micros float64) {
	s.Run("FT.CREATE articles SKIPINITIALSCAN SCHEMA body TEXT tag TAG n NUMERIC")
	words := make([]string, vocabulary)
	for rank := range words {
		words[rank] = articleWord(rank)
	}
	random := rng.New(1)
	body := make([]string, articleWords)
	return sendAll(s, n, func(i int) []string {
		for j := range body {
			body[j] = words[int(math.Pow(vocabulary, random.Float64()))]
		}
		return []string{
			"HSET", fmt.Sprint("article:", i),
			"body", strings.Join(body, " "),
			"tag", fmt.Sprint("t", i%articleTags),
			"n", fmt.Sprint(random.Uint64n(articles)),
		}
	})
}

func indexing(s *server, o rig.Options) float64 { return indexArticles(s, o.Scaled(articles)) }

func articleBytes(s *server, o rig.Options) float64 {
	n := o.Scaled(5 * articles)
	idle := settled(s, o)
	indexArticles(s, n)
	return (settled(s, o) - idle) / float64(n)
}

func searching(queries int64, query func(i int) string) func(*server, rig.Options) float64 {
	return func(s *server, o rig.Options) float64 {
		indexArticles(s, o.Scaled(articles))
		return sendAll(s, o.Scaled(queries), func(i int) []string {
			return []string{"FT.SEARCH", "articles", query(i), "DIALECT", "2"}
		})
	}
}

// searchRestart has both servers start from the files that Sigrun saved.
func searchRestart(r *rig.Rig) rig.Outcome {
	n := r.Scaled(1_000_000)
	writer := r.Start(r.Kind(ours))
	indexArticles(writer, n)
	writer.Do("SAVE")
	writer.Kill()

	return r.Each(1, []string{rig.FilesOf(writer)}, func(_ int, s *server) float64 {
		reply := s.Run("FT.SEARCH articles @tag:{t0} LIMIT 0 0 TIMEOUT 0")
		if reply.Elems[0].Int() != (n+articleTags-1)/articleTags {
			rig.Failf("the first search found %s", reply)
		}
		return s.Process.Startup.Seconds()
	})
}
