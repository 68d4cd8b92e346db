package migrate

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// These tests print the figures in docs/internals/migration.md. They assert no time.

func startFilledCluster(t *testing.T, keys int) *harness.Cluster {
	c := harness.StartCluster(t, 3, harness.Valkey, harness.Valkey, harness.Valkey)
	const batch = 10_000
	for _, n := range c.Nodes {
		n.Run("CONFIG SET repl-diskless-sync-delay 5") // the default
		for first := 0; first < keys; first += batch {
			var commands [][]string
			for i := first; i < min(first+batch, keys); i++ { // only the owner accepts each
				commands = append(commands, []string{"SET", fmt.Sprint("key:", i), testkit.Noise(i, 100)})
			}
			n.Client().Pipeline(commands...)
		}
	}
	return c
}

func startTwoShards(t *testing.T) *harness.Shards {
	s := harness.StartShards(t, 2, 3)
	s.Add(1)
	return s
}

// timed runs a program, and returns its output and how long it took.
func timed(t *testing.T, program string, args ...string) (string, time.Duration) {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+t.TempDir())
	began := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", args, err, out)
	}
	return string(out), time.Since(began).Round(time.Millisecond)
}

// SIGRUN_BASELINE may name another build for backup and restore.
func TestCopyTime(t *testing.T) {
	testkit.OnlyIfExhaustive(t, "it only measures")
	const keys = 1_000_000
	source := startFilledCluster(t, keys).Nodes[0].Addr
	binary := testkit.SigrunBinary(t)
	measure := func(name string, run func(t *testing.T, target string)) {
		t.Run(name, func(t *testing.T) {
			s := startTwoShards(t)
			run(t, s.Groups[0].Members[0].Public.Addr)
			if s.Keys() != keys {
				t.Errorf("the target has %d keys", s.Keys())
			}
		})
	}
	for range 3 {
		measure("backup and restore", func(t *testing.T, target string) {
			baseline, store := cmp.Or(os.Getenv("SIGRUN_BASELINE"), binary), t.TempDir()
			_, backup := timed(t, baseline, "backup", store, "--source", source)
			_, restore := timed(t, baseline, "restore", store, "--target", target)
			t.Logf("backup %v and restore %v: %v", backup, restore, backup+restore)
		})
		measure("migrate", func(t *testing.T, target string) {
			output, took := timed(t, binary, "migrate", "--no-cut-over", source, target)
			copied := regexp.MustCompile(`has the data after [^,]*`).FindString(output)
			t.Logf("%s; with the checks and the comparison %v", copied, took)
		})
	}
}

// The pause is measured as a client sees it: from its last write on the source until the target is in charge.
func TestPauseTime(t *testing.T) {
	testkit.OnlyIfExhaustive(t, "it only measures")
	for _, keys := range []int{10_000, 1_000_000} {
		t.Run(strconv.Itoa(keys), func(t *testing.T) {
			old := startFilledCluster(t, keys)
			var pauses []time.Duration
			for range 5 {
				t.Run("run", func(t *testing.T) { pauses = append(pauses, measurePause(t, old)) })
			}
			slices.Sort(pauses)
			t.Logf("pauses with %d keys: %v", keys, pauses)
		})
	}
}

// measurePause returns the longest time for which a client's writes have waited or failed.
func measurePause(t *testing.T, old *harness.Cluster) time.Duration {
	m := between(t, old.Nodes[0], startTwoShards(t).Groups[0].Members[0].Public)
	var longest time.Duration
	var lastWrite, tookOver time.Time
	var writer sync.WaitGroup
	c := old.Nodes[0].Dial()
	m.onAsk = func() {
		writer.Go(func() {
			for i := 0; ; i++ {
				began := time.Now()
				if reply, err := c.TryDo("INCR", fmt.Sprint("{b}", i%1000)); err != nil || reply.IsError() {
					return
				}
				lastWrite = time.Now()
				longest = max(longest, lastWrite.Sub(began))
				time.Sleep(200 * time.Microsecond)
			}
		})
	}
	m.onEvent = func(event string) {
		if strings.Contains(event, "had the last write") {
			tookOver = time.Now()
		}
	}
	m.succeeds(t)
	writer.Wait()
	for _, n := range old.Nodes {
		n.Run("CONFIG SET min-replicas-to-write 0")
	}
	return max(longest, tookOver.Sub(lastWrite)).Round(100 * time.Microsecond)
}
