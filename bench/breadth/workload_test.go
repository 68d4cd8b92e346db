package breadth

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// client returns the part of a specification that describes a run of memtier_benchmark.
func client(arguments string) string {
	return fmt.Sprintf("clientconfig: {tool: memtier_benchmark, arguments: %q}\n", arguments)
}

func mustParse(t *testing.T, text string) Workload {
	t.Helper()
	w, err := parseWorkload("", []byte(text))
	testkit.NoError(t, err)
	return w
}

func expectCommands(t *testing.T, got [][]string, want ...[]string) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReadLeavesOut(t *testing.T) {
	folder := fstest.MapFS{"defaults.yml": {Data: []byte(client("--command TIME"))}}
	for name, text := range map[string]string{
		"a-get":           client(`--command "GET __key__" -c 1`),
		"b-other-clients": client(`--command="GET __key__" -c 9 --pipeline 10`),
		"c-other-data":    client(`--command "GET __key__"`) + "dbconfig: {init_commands: [SET a b]}",
		"blocks":          client(`--command "blpop a 0"`),
		"blocks-too":      client(`--command "XREAD BLOCK 0 STREAMS a $"`),
		"data-file":       client("--command PING") + "dbconfig: {dataset: a.rdb}",
		"no-number":       client("--key-maximum many"),
		"other-tool":      "clientconfig: {tool: other}",
		"several-clients": "clientconfigs: []",
		"not-chosen":      client("--command DBSIZE"),
	} {
		folder[filePrefix+name+fileSuffix] = &fstest.MapFile{Data: []byte(text)}
	}
	workloads, leftOut, err := Read(folder, regexp.MustCompile("^[^n]|number"))
	testkit.NoError(t, err)
	var names []string
	for _, w := range workloads {
		names = append(names, w.Name)
	}
	if want := []string{"a-get", "c-other-data"}; !slices.Equal(names, want) || leftOut != 7 {
		t.Errorf("got %q and %d left out, want %q and 7", names, leftOut, want)
	}
}

func TestSetUp(t *testing.T) {
	w := mustParse(t, client(`--command "MGET __key__ __key__" --key-minimum=5 --key-prefix ""`)+`
dbconfig:
  configuration-parameters: {save: '""', maxmemory: 1000000, io-threads: 4}
  preload_tool:
    tool: memtier_benchmark
    arguments: --command "INCR a:__key__" -n allkeys --key-minimum 5 --key-maximum 6
  init_commands: ['"SET" b "c d"', [INCRBY, e, 7]]
  init_lua: return 1
`)
	expectCommands(t, w.settings, strings.Fields("CONFIG SET maxmemory 1000000"), []string{"CONFIG", "SET", "save", ""})
	expectCommands(t, w.fill.requests(w.fill.count, nil),
		[]string{"INCR", "a:memtier-5"}, []string{"INCR", "a:memtier-6"})
	expectCommands(t, w.setUp,
		[]string{"SET", "b", "c d"}, []string{"INCRBY", "e", "7"}, []string{"EVAL", "return 1", "0"})

	drawn := map[string]bool{}
	for _, request := range w.measuredLoad().requests(100, rng.New(1)) {
		drawn[strings.Join(request[1:], " ")] = true
	}
	if want := map[string]bool{"5 5": true, "5 6": true, "6 5": true, "6 6": true}; !reflect.DeepEqual(drawn, want) {
		t.Errorf("the keys are %v, want each pair of those that the fill has written", drawn)
	}
}

func TestCommandsTakeTurnsByWeight(t *testing.T) {
	const line = `--command='ECHO "\x41 b"' --command-ratio 2 --command "ECHO \"c\\\"\" "d --command-ratio=1`
	w := mustParse(t, client(line))
	first, second := []string{"ECHO", "A b"}, []string{"ECHO", `c"`, "d"}
	expectCommands(t, w.load.requests(4, nil), first, first, second, first)

	requests := mustParse(t, client("--ratio 1:2 --data-size-range 10-30")).load.requests(4, nil)
	data := requests[0][2]
	expectCommands(t, requests, []string{"SET", "memtier-0", data}, []string{"GET", "memtier-1"},
		[]string{"GET", "memtier-2"}, []string{"SET", "memtier-3", data})
	if len(data) != 20 {
		t.Errorf("the data has %d bytes, want 20", len(data))
	}
}

func TestLargeLoadsAreCut(t *testing.T) {
	for arguments, want := range map[string][2]int{ // keys and requests
		"--key-maximum 99 -n 5 -c 3 -t 2": {100, 30},
		"-n allkeys":                      {40_000, 40_000}, // of three words
		"-n allkeys -d 1000000":           {20, 20},
		"-n allkeys --data-size 99000000": {1, 1},
	} {
		if l := mustParse(t, client(arguments)).load; [2]int{l.keys, l.count} != want {
			t.Errorf("%s: got %d keys and %d requests, want %d", arguments, l.keys, l.count, want)
		}
	}
}
