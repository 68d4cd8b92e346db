//go:build clients

package clients

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var comparedLibraries = []string{"node-redis", "ioredis", "GLIDE", "redis-py", "go-redis"}

const (
	// gapTolerance covers one step of a library's backoff, which decides when the library notices a recovery.
	gapTolerance = 2500 * time.Millisecond
	// maxTrials is how often in a row a library must fare worse for the test to fail. On either server, it is a matter
	// of chance whether a call is under way when its connection closes, and which seed a library asks first.
	maxTrials = 3
	// writePause keeps the load light.
	writePause = 20 * time.Millisecond
)

// outcome is how a library has fared in a trial.
type outcome struct {
	failed     int // counts the calls that returned an error, except those to a dead shard
	firstError error
	lost       int             // counts the acknowledged writes that are missing
	missed     map[string]bool // holds the keys that the scan has not returned
	gap        time.Duration   // is the longest time from trying to write a key until a write to that key succeeded
	recovery   time.Duration   // is the gap for the keys of a dead shard, from the restart of its servers
}

func (o *outcome) count(err error) {
	if err != nil {
		o.failed++
		o.firstError = cmp.Or(o.firstError, err)
	}
}

// worseThan reports whether o has a kind of trouble that the other outcome has not, or a longer gap. Where both have
// failures, their number only tells how fast a call fails, so the gap decides. Where both miss keys, their number
// depends on the order of the scan.
func (o *outcome) worseThan(other *outcome) bool {
	failsAlone := o.failed > 0 && other.failed == 0
	missesAlone := len(o.missed) > 0 && len(other.missed) == 0
	isSlower := o.gap > other.gap+gapTolerance || o.recovery > other.recovery+gapTolerance
	return failsAlone || missesAlone || isSlower
}

// cells returns the outcome's part of a row of the table.
func (o *outcome) cells() string {
	return fmt.Sprintf("%d\t%d\t%d\t%.1f s\t%.1f s",
		o.failed, o.lost, len(o.missed), o.gap.Seconds(), o.recovery.Seconds())
}

// TestOutagesOfShards requires that no cluster client fares worse on a cluster of groups than on a Valkey Cluster, and
// that the cluster of groups never loses a write. The table shows every trial, also those that were repeated.
func TestOutagesOfShards(t *testing.T) {
	harness.Need(t, harness.Valkey)
	logging.Disable() // go-redis would log each refused connection
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	const columns = "failed\tlost\tmissed\tgap\trecovery\t"
	fmt.Fprintln(table, "scenario\tlibrary\tValkey: "+columns+"Sigrun: "+columns)
	for _, scenario := range scenarios {
		t.Run(scenario.name, func(t *testing.T) {
			report := func(row string) { fmt.Fprintf(table, "%s\t%s\n", scenario.name, row) }
			worse := comparedLibraries
			for i := 0; i < maxTrials && len(worse) > 0; i++ {
				worse = compareClusters(t, scenario.play, worse, report)
			}
			if len(worse) > 0 {
				t.Errorf("%v fared worse on Sigrun than on Valkey in each of %d trials", worse, maxTrials)
			}
		})
	}
	testkit.NoError(t, table.Flush())
	t.Log("\n" + text.String())
}

// compareClusters plays a scenario on both clusters at once, so that a busy machine slows both. It reports a row for
// each library, and returns the libraries that have fared worse on Sigrun.
func compareClusters(t *testing.T, play func(*trial), libraries []string, report func(row string)) (worse []string) {
	var valkey, sigrun map[string]*outcome
	var running sync.WaitGroup
	running.Go(func() {
		t.Run("Valkey", func(t *testing.T) { valkey = runTrial(t, startValkeyCluster(t), play, libraries) })
	})
	t.Run("Sigrun", func(t *testing.T) { sigrun = runTrial(t, startGroupCluster(t), play, libraries) })
	running.Wait()
	if valkey == nil || sigrun == nil {
		t.Fatal("the scenario has not reached its end on both clusters")
	}

	for _, library := range libraries {
		got, want, verdict := sigrun[library], valkey[library], ""
		if got.lost > 0 {
			t.Errorf("Sigrun has lost %d acknowledged writes of %s, want 0", got.lost, library)
		}
		if got.worseThan(want) {
			worse, verdict = append(worse, library), "worse"
		}
		report(strings.Join([]string{library, want.cells(), got.cells(), verdict}, "\t"))
	}
	return worse
}

// trial is one run of a scenario on one cluster.
type trial struct {
	deployment
	writers   []*listWriter
	stops     []func()
	outcomes  map[string]*outcome   // has an entry for each library
	restarted time.Time             // says when the restart of a dead shard began
	downUntil [shardCount]time.Time // says when a dead shard was back; earlier writes to that shard may fail
}

func runTrial(t *testing.T, d deployment, play func(*trial), libraries []string) map[string]*outcome {
	r := &trial{deployment: d, outcomes: map[string]*outcome{}}
	for _, library := range libraries {
		client := clusterLibraries[library](t, d.seeds())
		r.writers = append(r.writers, &listWriter{t: t, library: library, client: client, pause: writePause})
		r.outcomes[library] = &outcome{}
	}
	play(r)
	for _, w := range r.writers {
		o := r.outcomes[w.library]
		r.measure(w, o)
		if o.firstError != nil {
			t.Logf("%s: gap %.1f s, first error: %.200s", w.library, o.gap.Seconds(), o.firstError)
		}
	}
	return r.outcomes
}

func (r *trial) startWriters() {
	for _, w := range r.writers {
		r.stops = append(r.stops, w.start())
	}
}

// stopWriters first waits until all writers work.
func (r *trial) stopWriters() {
	awaitWorking(r.writers...)
	for _, stop := range r.stops {
		stop()
	}
	r.stops = nil
}

// measure adds the writes of a stopped writer to its outcome.
func (r *trial) measure(w *listWriter, o *outcome) {
	_, lost := w.audit(func(args ...string) testkit.Reply { return askOwner(r, args...) })
	o.lost = len(lost)

	tryingSince := map[string]time.Time{}
	for token, call := range w.writes {
		list := listOf(token)
		back := r.downUntil[shardOf(list)]
		if !call.began.Before(back) {
			o.count(call.err)
		}
		tryingSince[list] = cmp.Or(tryingSince[list], call.began)
		waited := call.ended.Sub(tryingSince[list])
		if tryingSince[list].Before(back) {
			// Counting from back would blame the server that is back sooner for the rest of a library's backoff.
			o.recovery = max(o.recovery, min(waited, call.ended.Sub(r.restarted)))
		} else {
			o.gap = max(o.gap, waited)
		}
		if call.err == nil {
			delete(tryingSince, list)
		}
	}
}
