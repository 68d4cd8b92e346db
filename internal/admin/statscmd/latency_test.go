package statscmd_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
)

// TestScripts runs the commands in testdata, and expects the replies recorded from a reference server.
func TestScripts(t *testing.T) { scripttest.Run(t, "testdata/*.txt") }

// histograms runs LATENCY HISTOGRAM, and returns each command's number of calls and the cumulative count of its last
// bucket.
func histograms(t *testing.T, c *testkit.Client, commands ...string) map[string][2]int64 {
	t.Helper()
	r := c.MustDo(append([]string{"LATENCY", "HISTOGRAM"}, commands...)...)
	m := map[string][2]int64{}
	for i := 0; i+1 < len(r.Elems); i += 2 {
		h := r.Elems[i+1].Elems
		steps := h[3].Elems
		before := int64(0)
		for j := 1; j < len(steps); j += 2 {
			n := steps[j].Int()
			if n < before {
				t.Errorf("%s: cumulative count = %d, want at least %d", r.Elems[i].Text, n, before)
			}
			before = n
		}
		m[r.Elems[i].Text] = [2]int64{h[1].Int(), before}
	}
	return m
}

// TestHistogramsCount checks that a histogram counts every call, even if not all were timed individually.
func TestHistogramsCount(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	c.MustDo("CONFIG", "RESETSTAT")
	c.MustDo("SET", "k", "v")
	want := map[string][2]int64{"config|resetstat": {1, 1}, "set": {1, 1}}
	same := func(got map[string][2]int64) {
		t.Helper()
		for name, w := range want {
			if got[name] != w {
				t.Errorf("%s: %v, want %v", name, got[name], w)
			}
		}
		if len(got) != len(want) {
			t.Errorf("%v, want %v", got, want)
		}
	}
	same(histograms(t, c))
	batch := make([][]string, 10_000)
	for i := range batch {
		batch[i] = []string{"GET", "k"}
	}
	c.Pipeline(batch...)
	c.MustDo("LRANGE", "none", "0", "-1")
	c.MustDo("CLIENT", "ID")
	c.MustDo("CLIENT", "LIST")
	want = map[string][2]int64{"get": {10_000, 10_000}, "client|id": {1, 1}, "client|list": {1, 1}, "lrange": {1, 1}}
	same(histograms(t, c, "GET", "client", "nothing", "lrange", "zadd"))

	c.MustDo("CONFIG", "SET", "latency-tracking", "no")
	c.Pipeline(batch[:100]...)
	c.MustDo("HGET", "none", "f")
	c.MustDo("CONFIG", "SET", "latency-tracking", "yes")
	c.Pipeline(batch[:50]...)
	c.MustDo("HGET", "none", "f")
	want = map[string][2]int64{"get": {10_050, 10_050}, "hget": {1, 1}}
	same(histograms(t, c, "get", "hget", "set|nothing"))
	c.MustDo("CONFIG", "RESETSTAT")
	want = map[string][2]int64{}
	same(histograms(t, c, "get", "hget"))
}

// TestDelays checks that LATENCY records, graphs and explains a slow command.
func TestDelays(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	if text := c.MustDo("LATENCY", "DOCTOR").Text; !strings.Contains(text, "latency-monitor-threshold") {
		t.Errorf("LATENCY DOCTOR = %q, want a mention of latency-monitor-threshold", text)
	}
	began := time.Now()
	c.MustDo("CONFIG", "SET", "latency-monitor-threshold", "20")
	c.MustDo("DEBUG", "SLEEP", "0.03")
	c.MustDo("DEBUG", "SLEEP", "0.03")
	c.MustDo("CONFIG", "SET", "latency-monitor-threshold", "0")
	// Only if the sleeps leave 20 ms unexplained can something else have reached the threshold too.
	exact := time.Since(began) < (2*30+20-1)*time.Millisecond

	events := c.MustDo("LATENCY", "LATEST").Elems
	i := slices.IndexFunc(events, func(e testkit.Reply) bool { return e.Elems[0].Text == "command" })
	if i < 0 || len(events[i].Elems) != 6 || events[i].Elems[3].Int() < 30 {
		t.Fatalf("LATEST is %v, want a command of at least 30 ms", events)
	}
	samples := events[i].Elems[5].Int()
	if samples < 2 || exact && (samples > 2 || len(events) > 1) {
		t.Errorf("LATEST is %v, want just the two commands", events)
	}
	if n := int64(len(c.MustDo("LATENCY", "HISTORY", "command").Elems)); n < 1 || n > samples {
		t.Errorf("LATENCY HISTORY has %d entries, want 1 to %d", n, samples)
	}
	for _, word := range []string{"GRAPH", "DOCTOR"} {
		args := []string{"LATENCY", word}
		if word == "GRAPH" {
			args = append(args, "command")
		}
		if text := c.MustDo(args...).Text; !strings.Contains(text, "command") {
			t.Errorf("LATENCY %s = %q, want a mention of the event \"command\"", word, text)
		}
	}
	if n := c.MustDo("LATENCY", "RESET", "none", "command").Int(); n != 1 {
		t.Errorf("LATENCY RESET = %d, want 1", n)
	}
}
