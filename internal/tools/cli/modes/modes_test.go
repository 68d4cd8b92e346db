package modes_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
)

type key struct {
	name, kind         string
	size, memory, freq int
}

var keys = []key{
	{"short", "string", 3, 56, 1},
	{"long", "string", 900, 1024, 7},
	{"a\nb", "list", 2, 80, 0},
	{"h", "hash", 5, 200, 9},
	{"s", "set", 4, 96, 3},
	{"z", "zset", 1, 72, 7},
	{"x", "stream", 6, 4000, 2},
}

// garbage is no RESP. It ends the modes that would run for ever.
const garbage = "?\r\n"

// keyspace answers for a server with the keys above, in a fixed order and three for each SCAN.
func keyspace(requests [][]string) string {
	integer := func(n int) string { return fmt.Sprintf(":%d\r\n", n) }
	request := requests[0]
	var k key
	if i := slices.IndexFunc(keys, func(k key) bool { return slices.Contains(request[1:], k.name) }); i >= 0 {
		k = keys[i]
	}

	switch request[0] {
	case "READONLY":
		return "+OK\r\n"
	case "CONFIG":
		return string(testkit.AppendCommand(nil, "databases", "16"))
	case "INFO":
		return info(requests)
	case "DBSIZE":
		return integer(len(keys))
	case "SCAN":
		return scanPage(request[1])
	case "TYPE":
		return "+" + k.kind + "\r\n"
	case "OBJECT":
		return integer(k.freq)
	case "MEMORY":
		if slices.Contains(request, "SAMPLES") {
			return integer(k.memory / 2)
		}
		return integer(k.memory)
	}
	return integer(k.size)
}

func scanPage(cursor string) string {
	first, _ := strconv.Atoi(cursor)
	end := min(first+3, len(keys))
	var names []string
	for _, k := range keys[first:end] {
		names = append(names, k.name)
	}
	return "*2\r\n" + clitest.Bulk(strconv.Itoa(end%len(keys))) + string(testkit.AppendCommand(nil, names...))
}

// info answers twice, with figures that grow.
func info(requests [][]string) string {
	n := strings.Count(fmt.Sprint(requests), "INFO")
	if n > 2 {
		return garbage
	}
	return clitest.Bulk(fmt.Sprintf("loading:0\r\nconnected_clients:3\r\nblocked_clients:1\r\nused_memory:%d\r\n"+
		"rdb_bgsave_in_progress:%d\r\naof_rewrite_in_progress:0\r\ntotal_connections_received:7\r\n"+
		"total_commands_processed:%d\r\ndb0:keys=5,x=1\r\ndb3:keys=6,x=1\r\n", n*700_000, n-1, n*99))
}

func TestKeysAndStat(t *testing.T) {
	clitest.Replay(t, "testdata/keys.txt", clitest.Ports{"PORT": clitest.Fake(t, keyspace)})
}

func TestPipe(t *testing.T) {
	server := testkit.StartSigrun(t)
	clitest.Replay(t, "testdata/pipe.txt", clitest.Ports{"PORT": server.Port})

	many := strings.Repeat("*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n", 20_000)
	got := clitest.Run(t, server.Port, clitest.Call{Args: "--pipe --pipe-timeout 0", Stdin: many})
	if n := server.Do("GET", "n").Text; n != "20000" || !strings.HasSuffix(got.Stdout, "errors: 0, replies: 20000\n") {
		t.Errorf("counter = %s, want 20000 and no errors; output:\n%s", n, got)
	}

	got = clitest.Run(t, server.Port, clitest.Call{Args: "--pipe --pipe-timeout 1", Stdin: "BLPOP none 0\n"})
	const timedOut = "errors: 1, replies: 0\n<stderr>No replies for 1 seconds: exiting.\n<status 1>"
	if !strings.HasSuffix(got.String(), timedOut) {
		t.Errorf("without a reply: got %s, want suffix %q", got, timedOut)
	}
}

// TestLatency checks the form of the figures. With an interval of a nanosecond, each has one sample.
func TestLatency(t *testing.T) {
	port := clitest.Fake(t, func(requests [][]string) string {
		if len(requests) > 2 {
			return garbage
		}
		return "+PONG\r\n"
	})
	const (
		update = `\x1b\[0G\x1b\[2Kmin: \d+, max: \d+, avg: \d+\.\d\d `
		empty  = `(\x1b\[48;5;0m.)*` // cells of the spectrum
		row    = `(?s)From 0 to 100%.*\x1b\[38;5;0m` + empty
	)
	for args, pattern := range map[string]string{
		"--latency --raw":            `^\d+ \d+ \d+\.\d\d [12]\n$`,
		"--latency --csv":            `^\d+,\d+,\d+\.\d\d,[12]\n$`,
		"--latency --json -2":        `^{"min": \d+, "max": \d+, "avg": \d+\.\d\d, "count": [12]}\n$`,
		"--latency --no-raw":         `^` + update + `\(1 samples\)` + update + `\(2 samples\)$`,
		"--latency-history --no-raw": `^` + update + `\(1 samples\).* -- \d+\.\d\d seconds range\n`,
		"--latency-dist":             row + `\x1b\[48;5;196m.` + empty + `\x1b\[0m\n`,
		"--latency-dist --mono":      row + `\x1b\[48;5;253m.` + empty + `\x1b\[0m\n`,
		"--intrinsic-latency 0":      `\n1 total runs \(avg latency: .*\nWorst run took`,
	} {
		got := clitest.Run(t, port, clitest.Call{Args: args + " -i 0.000000001"})
		if !regexp.MustCompile(pattern).MatchString(got.Stdout) {
			t.Errorf("%s: got %q, want output matching %s", args, got, pattern)
		}
	}
}

func TestLRUTestCountsHits(t *testing.T) {
	// Of the first batch of 250 reads, every other one hits. Its last reply comes late, so that it is the only batch
	// of the first report.
	const batch = 500
	port := clitest.Fake(t, func(requests [][]string) string {
		switch n := len(requests); {
		case n > batch:
			return garbage
		case n == batch:
			time.Sleep(time.Second)
			fallthrough
		case n%2 == 0:
			return clitest.Bulk("value")
		}
		return "$-1\r\n"
	})
	got := clitest.Run(t, port, clitest.Call{Args: "--lru-test 100"})
	want := clitest.Result{
		Stdout: "250 Gets/sec | Hits: 125 (50.00%) | Misses: 125 (50.00%)\n",
		Stderr: "I/O error during LRU test\n",
		Status: 1,
	}
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
