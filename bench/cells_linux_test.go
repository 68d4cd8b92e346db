package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"sigrun/bench/cells"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/bench/witness"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// tiny measures everything once, on next to nothing. The figures are worth nothing.
var tiny = rig.Options{Rounds: 1, Scale: 0.001, Keys: 1000}

// expectFigures checks that the cells come to figures for both servers.
func expectFigures(t *testing.T, r *rig.Rig, names string) {
	chosen, err := chooseCells(names)
	testkit.NoError(t, err)
	for _, c := range chosen {
		res := c.Measure(r)
		if res.Err != nil || res.Peer == rig.None || res.Ours == rig.None || math.IsNaN(res.Peer+res.Ours) {
			t.Errorf("%s: got %+v, want a measurement for both servers", c.Name, res)
		}
	}
}

// TestSomeCells takes a cell for each way to start servers.
func TestSomeCells(t *testing.T) {
	r := rig.WithoutPeer(t, tiny)
	expectFigures(t, r, "get-p16,list-index,mem-16+16,load-rdb,evict-lru,full-zincrby,wait-1,limiter,celery,cores-scan")

	broken := &cells.Cell{Run: func(r *rig.Rig) rig.Outcome {
		return r.Each(1, nil, func(_ int, s *harness.Node) float64 { return float64(s.Do("NOSUCH").Int()) })
	}}
	if res := broken.Measure(r); res.Err == nil || !strings.HasPrefix(res.Err.Error(), "peer: ") {
		t.Errorf("a failing command gives %+v, want an error from the peer", res)
	}
}

func TestCellsOfManyCores(t *testing.T) {
	testkit.Long(t, "it starts a dozen servers")
	r := rig.WithoutPeer(t, tiny)
	expectFigures(t, r, "clients-get,stage-aof,stage-raft-log,stage-replica,stage-accept,replica-events")
	if len(r.Cores.All) > 1 {
		expectFigures(t, r, "stage-feed,stage-hub")
	}
}

// TestCacheCells makes up its documents, so that these cells are tested where the real ones are not installed.
func TestCacheCells(t *testing.T) {
	testkit.Long(t, "it fills a dozen servers")
	var documents strings.Builder
	chance := rng.New(traffic.Seed)
	for range 1000 {
		var checksums []string
		for range 40 {
			checksums = append(checksums, fmt.Sprintf(`"%016x"`, chance.Uint64()))
		}
		fmt.Fprintf(&documents, `{"checksums": [%s]}`+"\n", strings.Join(checksums, ", "))
	}

	r := rig.WithoutPeer(t, tiny)
	testkit.NoError(t, os.CopyFS(string(r.Inputs), fstest.MapFS{
		"documents/packages.jsonl": {Data: []byte(documents.String())},
		"documents/pins":           {},
	}))
	expectFigures(t, r, "cache,limit")
}

// TestRecordCells makes up its records. Each cell compares the replies of its two servers.
func TestRecordCells(t *testing.T) {
	var records strings.Builder
	for i := range 25_000 { // of which a thousandth is used
		fmt.Fprintf(&records, "Package: p%d\nVersion: 1.%[1]d\n\n", i)
	}
	r := rig.WithoutPeer(t, tiny)
	r.Records, r.Previous = filepath.Join(t.TempDir(), "records"), testkit.SigrunBinary(t)
	testkit.NoError(t, os.WriteFile(r.Records, []byte(records.String()), 0o644))
	expectFigures(t, r, "records-hashes,busy-queue,drain-stream")
}

// waitingGroups mostly wait for the timers of their servers, so they can run beside the others.
var waitingGroups = []string{"cluster", "quorum", "sentinel", "shards", "slots"}

// TestEveryCell runs the program: each cell has to come to figures for both servers.
func TestEveryCell(t *testing.T) {
	testkit.OnlyIfExhaustive(t, "it runs every benchmark against a real Valkey")
	lanes := map[bool][]string{}
	for _, c := range cells.All {
		waits := slices.Contains(waitingGroups, c.Group)
		lanes[waits] = append(lanes[waits], c.Name)
	}
	for waits, names := range lanes {
		t.Run(fmt.Sprint("waiting=", waits), func(t *testing.T) {
			t.Parallel()
			rows := runProgram(t, names)
			if len(rows) != len(names) {
				t.Fatalf("got results for %d cells, want %d", len(rows), len(names))
			}
			for _, got := range rows {
				checkRow(t, got)
			}
		})
	}
}

// runProgram measures the cells in a process of its own, because the rig pins the process that it is in.
func runProgram(t *testing.T, names []string) []row {
	file := filepath.Join(t.TempDir(), "figures.json")
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-cells", strings.Join(names, ","), "-json", file,
		"-rounds", fmt.Sprint(tiny.Rounds), "-scale", fmt.Sprint(tiny.Scale), "-keys", fmt.Sprint(tiny.Keys),
		"-peer", testkit.PeerBinary(t), "-ours", testkit.SigrunBinary(t), "-previous", testkit.SigrunBinary(t))
	cmd.Env = append(os.Environ(), asProgramEnv+"=1")
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	testkit.NoError(t, cmd.Run())

	figures, err := readFigures(file)
	testkit.NoError(t, err)
	if figures.Environment["kernel"] == "" || figures.Environment["peer"] == "" {
		t.Errorf("the environment is missing: %v", figures.Environment)
	}
	return figures.Cells
}

var cellsWithoutPeer = []string{
	"heap-10m", "insight-p16", "quorum-clean-read", "quorum-kill", "quorum-stop", "quorum-handover", "quorum-idle",
	"hits", "hits-2x", "hits-zipf", "hits-zipf-2x", "hits-churn", "breadth-mean", "breadth-worst",
	"commands-mean", "commands-worst",
	"tier-lost", "tier-peak-fill", "tier-peak-save", "tier-peak-load", "tier-peak-primary", "tier-peak-replica",
	"tier-written-fill", "tier-written-replace", "tier-written-read", "tier-binary",
}

func checkRow(t *testing.T, got row) {
	hasNoPeer := slices.Contains(cellsWithoutPeer, got.Cell)
	if got.Ours != nil && (got.Peer != nil || hasNoPeer) {
		return
	}
	t.Run(got.Cell, func(t *testing.T) {
		if got.NotRun != "" {
			testkit.NotRun(t, errors.New(got.NotRun))
		}
		if lack := whatThePeerLacks(t, got); got.Ours != nil && lack != "" {
			testkit.NotRun(t, errors.New("the peer's figure needs "+lack))
		}
		t.Errorf("a figure is missing: %+v", got)
	})
}

// whatThePeerLacks returns why this machine cannot measure a cell on the peer, or "" if it can.
func whatThePeerLacks(t *testing.T, got row) string {
	_, noRedis := exec.LookPath("redis-server")
	needsTools := strings.HasPrefix(got.Cell, "generator-") || got.Cell == "cli-ping"
	switch {
	case strings.Contains(got.Cell, "tls") && noRedis != nil && !cells.HasTLS(testkit.PeerBinary(t)):
		return "a server that was built with TLS"
	case needsTools && cells.PeerTool("valkey-benchmark") == "":
		return "Valkey's own tools"
	case got.More[rig.NoModules] != 0 && os.Getenv("CI") != "true":
		return "the modules, which `make peers` has not installed"
	}
	return ""
}

// asProgramEnv makes the test binary behave as the program.
const asProgramEnv = "SIGRUN_BENCH_AS_PROGRAM"

// TestMain is the program when a test asks for that, or when the program starts itself as a witness.
func TestMain(m *testing.M) {
	if os.Getenv(witness.Env) != "" || os.Getenv(asProgramEnv) != "" {
		main()
		return
	}
	os.Exit(m.Run())
}
