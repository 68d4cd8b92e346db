package benchmark

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
	"sigrun/internal/tools/loadgen"
	"sigrun/test/harness"
)

type outcome struct {
	stdout, stderr string
	status         int
}

func against(s *testkit.Server, args string) []string {
	return strings.Fields(fmt.Sprint("-p ", s.Port, " ", args))
}

// startPeer starts Valkey if peers are enabled, and otherwise Sigrun.
func startPeer(t *testing.T, settings ...string) *testkit.Server {
	return harness.Valkey.OrSigrun().Start(t, settings...).Process
}

func ours(s *testkit.Server, args string) outcome {
	var stdout, stderr strings.Builder
	status := Run("benchmark", against(s, args), strings.NewReader("from stdin"), &stdout, &stderr)
	return outcome{stdout.String(), stderr.String(), status}
}

func theirs(t *testing.T, s *testkit.Server, args string) outcome {
	var stderr strings.Builder
	cmd := exec.Command(testkit.Tool(t, "valkey-benchmark"), against(s, args)...)
	cmd.Stdin, cmd.Stderr = strings.NewReader("from stdin"), &stderr
	stdout, _ := cmd.Output()
	return outcome{string(stdout), stderr.String(), cmd.ProcessState.ExitCode()}
}

// shape removes what depends on time, and the line that Sigrun adds.
func (o outcome) shape() outcome {
	text := regexp.MustCompile(`.*\r|  server CPU.*\n|(?s)Usage:.*`).ReplaceAllString(o.stdout, "")
	text = regexp.MustCompile(` *(-?\d+\.\d+|\binf\b|-?nan|count \d+)`).ReplaceAllString(text, " N")
	o.stdout = strings.Join(slices.Compact(strings.Split(text, "\n")), "\n")
	return o
}

// seen returns the commands that the monitor has shown since the last call, except for those that
// prepare a connection or ask about the server.
func seen(t *testing.T, s *testkit.Server, monitor *testkit.Client) (commands []string) {
	s.Do("ECHO", "end")
	for {
		line, err := monitor.Receive()
		testkit.NoError(t, err)
		words := strings.SplitN(line.Text, " ", 5) // time [db address] name arguments
		switch strings.Trim(words[3], `"`) {
		case "ECHO":
			return commands
		case "INFO", "CONFIG", "SELECT", "HELLO", "CLIENT":
		default:
			commands = append(commands, fmt.Sprint(words[1], words[3:]))
		}
	}
}

// comparedRuns are the command lines of TestLikeValkeyBenchmark.
var comparedRuns = []string{
	"-n 2 -t ping,set",
	"-n 2 -q",
	"-n 2 --csv -d 40 --num-functions 3 --num-keys-in-fcall 2",
	"-n 6 -q -P 3 -t Ping,lrange_300 -3 --dbnum 4 --enable-tracking",
	"-n 5 -t zadd -r 3 --sequential --precision 2",
	"-n 4 -t get --rps 1000",
	"-n 2 -q -x -- set key",
	"-n 12 -P 2 -r 100 --sequential mset __rand_int__ __data__ a__rand_int__ __rand_9th__ ; 2 get {tag}__rand_9th__",
	"-n 3 -q multi ; incr key ; exec",
	"-n 1 -t set ping",
	"-n 1 nonsense",
	"-n 1 -a wrong",
	"-n 1 --duration 1",
	"-p 1", "-s path --mptcp", "--rfr maybe", "--nonsense", "-n",
}

// transcript returns what a tool prints and sends for each of the comparedRuns.
func transcript(t *testing.T, s *testkit.Server, tool func(args string) outcome) []string {
	monitor := s.Dial(t)
	defer monitor.Close()
	monitor.MustDo("MONITOR")
	var runs []string
	for _, args := range comparedRuns {
		o := tool("-c 1 " + args).shape()
		sent := strings.Join(seen(t, s, monitor), "\n")
		text := fmt.Sprintf("$ %s\n%s<stderr>%s<status %d>\n%s\n", args, o.stdout, o.stderr, o.status, sent)
		runs = append(runs, strings.ReplaceAll(text, s.Addr, "HOST"))
	}
	return runs
}

// TestLikeValkeyBenchmark compares with a recording of the real tool. SIGRUN_TESTS=all checks the recording too, and
// -rewrite renews it.
func TestLikeValkeyBenchmark(t *testing.T) {
	const path, separator = "testdata/valkey-benchmark.txt", "--- next run ---\n"
	s := startPeer(t)
	transcripts := map[string][]string{
		"sigrun benchmark": transcript(t, s, func(args string) outcome { return ours(s, args) }),
	}
	if testkit.All() {
		live := transcript(t, s, func(args string) outcome { return theirs(t, s, args) })
		transcripts["valkey-benchmark"] = live
		if scripttest.Rewriting(t) {
			testkit.NoError(t, os.WriteFile(path, []byte(strings.Join(live, separator)), 0o644))
		}
	}

	text, err := os.ReadFile(path)
	testkit.NoError(t, err)
	recorded := strings.Split(string(text), separator)
	if len(recorded) != len(comparedRuns) {
		t.Fatalf("%s has %d of %d runs", path, len(recorded), len(comparedRuns))
	}
	for tool, runs := range transcripts {
		for i, got := range runs {
			if got != recorded[i] {
				t.Errorf("%s gives\n%s\nbut the recording has\n%s", tool, got, recorded[i])
			}
		}
	}
}

func TestEveryOptionIsKnownAndDocumented(t *testing.T) {
	help, err := exec.Command(testkit.Tool(t, "valkey-benchmark"), "--help").Output()
	testkit.NoError(t, err)
	var ourHelp strings.Builder
	printUsage(&ourHelp, "benchmark")

	for _, name := range regexp.MustCompile(`(?m)^ -\S+`).FindAllString(string(help), -1) {
		_, err := parseOptions([]string{name[1:], "1"})
		if err == invalidOption(name[1:]) || !strings.Contains(ourHelp.String(), name) {
			t.Errorf("%s: parse error %v, want the option accepted and listed in the help", name, err)
		}
	}
}

func summaryOf(t *testing.T, o outcome) (s summary) {
	t.Helper()
	if err := json.Unmarshal([]byte(o.stdout), &s); err != nil || o.status != 0 {
		t.Fatalf("got %+v (%v), want status 0 and valid JSON", o, err)
	}
	return s
}

func TestCompareSendsTheSameLoad(t *testing.T) {
	a, b := startPeer(t), startPeer(t)
	args := "--rate 100000 -t set -n 50 -c 3 -r 1000000000 --seed 1 --rounds 2 --compare valkey://" + b.Addr
	s := summaryOf(t, ours(a, "--json "+args))
	sameLoad := s.Requests == 100 && s.Other.Requests == 100
	if !sameLoad || s.Other.Server != b.Addr || s.Ratios["rps"] != s.RPS/s.Other.RPS || s.Latency.Max <= 0 {
		t.Errorf("got %+v and %+v, want 100 requests on each server, with ratios and latencies", s, s.Other)
	}
	if a.Do("DBSIZE").Int() != 100 || a.Do("DEBUG", "DIGEST").Text != b.Do("DEBUG", "DIGEST").Text {
		t.Error("the servers should hold the same 100 keys")
	}

	for option, pattern := range map[string]string{
		"-q ":    a.Addr + ` +` + b.Addr + ` +ratio\n +requests per second( +\d+\.\d+){3}\n`,
		"--csv ": `^"test","figure","server","other","ratio"\n"SET","rps"(,"\d+\.\d+"){3}\n`,
	} {
		if got := ours(a, option+args); !regexp.MustCompile(pattern).MatchString(got.stdout) {
			t.Errorf("%s: got %+v, want output matching %s", option, got, pattern)
		}
	}
}

func TestTLS(t *testing.T) {
	authority := testkit.NewAuthority(t, testkit.Cert{Name: "ca"})
	file := filepath.Join(t.TempDir(), "pem")
	port := testkit.FreePort(t)
	testkit.NoError(t, os.WriteFile(file, slices.Concat(authority.Issue(testkit.Cert{Name: "server"})), 0o600))
	s := testkit.StartSigrun(t, "--tls-port", strconv.Itoa(port),
		"--tls-cert-file", file, "--tls-key-file", file, "--tls-auth-clients", "no")
	for _, mode := range []string{"-3", "-k 0", "--rate 100000"} {
		args := fmt.Sprintf("-p %d --tls --insecure --json %s -c 2 -n 12 -d 300000 set k __data__ ; get k", port, mode)
		if got := summaryOf(t, ours(s, args)); got.Requests != 12 {
			t.Errorf("%s: got %+v, want 12 requests", mode, got)
		}
	}
}

func TestRefusals(t *testing.T) {
	s := startPeer(t, "maxclients 20")
	for _, c := range [][2]string{
		{"-t nothing", "No test"},
		{"; 3", "No command"},
		{"-P 2000000000 2000000000 ping", "more than 8 GB"},
		{"--cluster", "cluster support disabled"},
		{"--rate 1 -k 0", "mutually exclusive"},
		{"-I -c 30", "Error"},
	} {
		if got := ours(s, c[0]); got.status != 1 || !strings.Contains(got.stderr, c[1]) {
			t.Errorf("%s: got %+v, want status 1 and %q", c[0], got, c[1])
		}
	}
}

func TestFuzz(t *testing.T) {
	s := testkit.StartSigrun(t)
	got := ours(s, "--fuzz --fuzz-mode malformed-commands,config-commands -c 1 -n 1000 --seed 1")
	if got.status != 0 || !regexp.MustCompile(`(?s)sent: 1000\n.*Success rate: [6-9]\d\.`).MatchString(got.stdout) {
		t.Errorf("got %+v, want status 0, 1000 commands and a success rate of 60-99%%", got)
	}
	if kinds := strings.Count(s.Do("INFO", "commandstats").Text, "cmdstat_"); kinds < 150 {
		t.Errorf("sent %d different commands, want at least 150", kinds)
	}
}

func TestEverySlotHasATag(t *testing.T) {
	for slot, tag := range newTagTable() {
		if hashslot.Slot(tag[:]) != slot || tag[0] != '{' {
			t.Fatalf("slot %d has the tag %q, want a tag that hashes to it", slot, tag)
		}
	}
}

func TestCluster(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 2, harness.Valkey.OrSigrun(), harness.Valkey.OrSigrun())
	entry := c.Nodes[0].Process
	got := ours(entry, "--cluster --threads 1 -c 2 -n 20 -r 9 --num-keys-in-fcall 3")
	if got.status != 0 || got.stderr != "" || !strings.Contains(got.stdout, "cluster mode: yes (2 primary)") {
		t.Errorf("got %+v, want a clean run on 2 primaries", got)
	}
	for _, n := range c.Nodes {
		if n.Do("DBSIZE").Int() == 0 {
			t.Errorf("the node on port %s got no keys", n.Port)
		}
	}
	if got := summaryOf(t, ours(entry, "--cluster --threads 1 -c 2 -n 2 --json get untagged")); got.Unserved != 1 {
		t.Errorf("one node should have redirected: %+v", got)
	}

	// A redirection corrects an outdated list of slots.
	opts, _ := parseOptions(against(entry, "--cluster --json"))
	targets, err := (&program{opts: opts}).findTargets()
	testkit.NoError(t, err)
	first := targets[0].nodes[0]
	first.slots.Store(&[]uint16{0, 1, 16383})
	testkit.NoError(t, targets[0].checkErrorReply(0, loadgen.ReplyError{Text: "MOVED 16383 " + c.Nodes[1].Addr}))
	if slots := *first.slots.Load(); len(slots) != hashslot.Slots/2 {
		t.Errorf("the first node has %d slots, want %d", len(slots), hashslot.Slots/2)
	}
}

func TestWarmupIsNotMeasured(t *testing.T) {
	t.Parallel()
	s := startPeer(t)
	got := ours(s, "--warmup 1 --rate 100 -c 1 -n 5 incr n")
	if !strings.Contains(got.stdout, "  5 requests completed") || s.Do("GET", "n").Int() != 105 {
		t.Errorf("counter = %s after %+v, want 105 with 5 requests reported", s.Do("GET", "n"), got)
	}
}

func TestBatchesDoNotAllocate(t *testing.T) {
	w := &workload{
		opts:     &workOptions{pipeline: 2, keyspace: 9},
		target:   &target{seeds: rng.New(1)},
		sequence: []byte("__rand_int__ __rand_1st__ __rand_1st__"),
	}
	next := w.source(0)
	testkit.Allocs(t, 0, func() { next() })
}

func TestDistributions(t *testing.T) {
	h := newLatencies(3)
	for _, micros := range []int64{150, 160, 160, 200, 450, 2047} {
		testkit.NoError(t, h.RecordValue(micros))
	}
	var got strings.Builder
	printByPercentile(&got, stepsOf(h))
	printByLatency(&got, stepsOf(h))
	const want = `0.000% <= 0.150 milliseconds (cumulative count 1)
50.000% <= 0.160 milliseconds (cumulative count 3)
75.000% <= 0.450 milliseconds (cumulative count 5)
87.500% <= 2.047 milliseconds (cumulative count 6)
100.000% <= 2.047 milliseconds (cumulative count 6)
0.000% <= 0.100 milliseconds (cumulative count 0)
66.667% <= 0.200 milliseconds (cumulative count 4)
83.333% <= 0.500 milliseconds (cumulative count 5)
100.000% <= 3.000 milliseconds (cumulative count 6)
`
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &got, want)
	}
}
