package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

const (
	articles     = 20_000
	articleWords = 40
	vocabulary   = 20_000
)

// articleWord spells the word of a rank. Three in eight have an ending that stemming removes.
func articleWord(rank int) string {
	word := ""
	for n := rank + 60; n > 0; n /= 60 {
		word += string([]byte{"bdfgklmnprtv"[n%12], "aeiou"[n/12%5]})
	}
	return word + []string{"k", "k", "ks", "k", "king", "k", "ked", "k"}[rank%8]
}

// sendAll sends n commands in pipelines of 100, and returns the server's microseconds for each.
func sendAll(s *server, n int, command func(i int) []string) (float64, error) {
	before, err := cpuNanos(s.pid)
	for sent := 0; sent < n && err == nil; {
		var batch []byte
		size := min(100, n-sent)
		for range size {
			batch, sent = testkit.AppendCommand(batch, command(sent)...), sent+1
		}
		_ = s.control.conn.SetDeadline(time.Now().Add(replyTimeout)) // the write fails too
		_, err = s.control.conn.Write(batch)
		for ; size > 0 && err == nil; size-- {
			var reply testkit.Reply
			reply, err = testkit.ReadReply(s.control.in)
			if reply.IsError() {
				err = errors.New(reply.Text)
			}
		}
	}
	after, cpuErr := cpuNanos(s.pid)
	return float64(after-before) / float64(n) / 1000, errors.Join(err, cpuErr)
}

// indexArticles writes texts whose words follow Zipf's law. The first word is in most of them.
func indexArticles(s *server, n int64) (micros float64, err error) {
	if _, err := s.control.do(strings.Fields("FT.CREATE articles SKIPINITIALSCAN SCHEMA body TEXT tag TAG n NUMERIC")...); err != nil {
		return 0, err
	}
	r, known, body := rng.New(1), make([]string, vocabulary), make([]string, articleWords)
	for rank := range known {
		known[rank] = articleWord(rank)
	}
	return sendAll(s, int(n), func(i int) []string {
		for j := range body {
			body[j] = known[int(math.Pow(vocabulary, r.Float64()))]
		}
		return []string{"HSET", fmt.Sprint("article:", i), "body", strings.Join(body, " "), "tag", fmt.Sprint("t", i%100), "n", fmt.Sprint(r.Uint64n(articles))}
	})
}

func articleBytes(r *rig, s *server) (float64, error) {
	n := r.scaled(5 * articles)
	idle, err := settled(s)
	if err == nil {
		_, err = indexArticles(s, n)
	}
	full, fullErr := settled(s)
	return (full - idle) / float64(n), errors.Join(err, fullErr)
}

func searching(n int64, query func(i int) string) func(*rig, *server) (float64, error) {
	return func(r *rig, s *server) (float64, error) {
		if _, err := indexArticles(s, r.scaled(articles)); err != nil {
			return 0, err
		}
		return sendAll(s, int(r.scaled(n)), func(i int) []string { return []string{"FT.SEARCH", "articles", query(i), "DIALECT", "2"} })
	}
}

// searchRestart has both servers start from the files that Sigrun saved.
func searchRestart(r *rig) (outcome, error) {
	dir, err := os.MkdirTemp(r.dir, "files")
	if err != nil {
		return outcome{}, err
	}
	defer os.RemoveAll(dir)
	s, err := r.makers[ours].start("--dir", dir)
	if err != nil {
		return outcome{}, err
	}
	n := r.scaled(1_000_000)
	if _, err = indexArticles(s, n); err == nil {
		_, err = s.control.do("SAVE")
	}
	s.stop()
	if err != nil {
		return outcome{}, err
	}
	return r.each(1, []string{"--dir", dir}, func(s *server) (float64, error) {
		reply, err := s.control.do("FT.SEARCH", "articles", "@tag:{t0}", "LIMIT", "0", "0", "TIMEOUT", "0")
		if err == nil && reply.Elems[0].Int() != (n+99)/100 {
			err = fmt.Errorf("the first search found %s", reply)
		}
		return s.toPong.Seconds(), err
	})
}

func init() {
	add := func(name, unit string, bar, goal float64, about string, f func(*rig, *server) (float64, error)) {
		run := func(r *rig) (outcome, error) {
			return r.each(r.opts.rounds, nil, func(s *server) (float64, error) { return f(r, s) })
		}
		cells = append(cells, cell{name, "search", unit, false, times(bar), times(goal), withModules(run), about})
	}
	const cpu = "µs CPU/op"
	add("search-hset", cpu, 0.5, 0.3, "HSET of an indexed text of 40 words, a tag and a number",
		func(r *rig, s *server) (float64, error) { return indexArticles(s, r.scaled(articles)) })
	add("search-mem", "B/key", 0.7, 0.6, "resident growth per such hash", articleBytes)
	add("search-rare", cpu, 0.6, 0.4, "FT.SEARCH for a word that about 10 of 20,000 have",
		searching(10_000, func(i int) string { return articleWord(5000 + i%5000) }))
	add("search-common", cpu, 0.6, 0.4, "for a word that 19,000 have", searching(500, func(int) string { return articleWord(1) }))
	add("search-tag", cpu, 0.6, 0.4, "for a tag that 200 have", searching(10_000, func(i int) string { return fmt.Sprintf("@tag:{t%d}", i%100) }))
	add("search-range", cpu, 0.6, 0.4, "for a range of 200", searching(10_000, func(i int) string { return fmt.Sprintf("@n:[%d (%d]", i*37%19800, i*37%19800+200) }))
	cells = append(cells, cell{"search-restart", "search", "s", false, times(0.2), times(0.1), withModules(searchRestart),
		"from the start to the first correct answer, with 1 M such hashes"})
}
