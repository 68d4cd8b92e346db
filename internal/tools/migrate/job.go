package migrate

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/verify"
)

// job is what all steps share.
type job struct {
	options        Options
	source, target *side

	accepted    []string // the gaps that have been reported
	lastCutOver cutOverRecord
}

func newJob(o Options) *job {
	o.Source.Timeout, o.Target.Timeout = o.Timeout, o.Timeout
	o.Source.SentinelOption, o.Target.SentinelOption = "--source-sentinel", "--target-sentinel"
	j := &job{options: o}
	state := stateDir{dir: o.StateDir, warn: j.stateWarning()}
	j.source = &side{job: j, role: "source", Side: o.Source, state: state}
	j.target = &side{job: j, role: "target", Side: o.Target, state: state}
	j.lastCutOver = state.cutOverBetween(o.Source.Addr, o.Target.Addr)
	return j
}

// stateWarning returns a function that reports the first failure of a state file.
func (j *job) stateWarning() func(error) {
	var once sync.Once
	return func(err error) {
		once.Do(func() {
			j.say(Checking, "warning: Cannot use the state file, so settings changed by an interrupted "+
				"run may not be restored (%v).", err)
		})
	}
}

func (j *job) sides() []*side { return []*side{j.source, j.target} }

// find finds the primaries of both sides.
func (j *job) find(ctx context.Context) error {
	for _, s := range j.sides() {
		if err := s.find(ctx); err != nil {
			return err
		}
	}
	return nil
}

// close closes all connections, which a server might do anyway while they idle. The next command opens a new one.
func (j *job) close() {
	j.source.close()
	j.target.close()
}

// pair is a primary of the source and one of the target that share slots.
type pair struct {
	verify.Pair
	from, to *server
	index    int // the position of from among the source's primaries
}

// pairs returns all pairs. Each slot of the source is in exactly one, if the target has it.
func (j *job) pairs() (pairs []pair) {
	for i, from := range j.source.primaries {
		for _, to := range j.target.primaries {
			if !from.slots.Overlaps(to.slots) {
				continue
			}
			p := verify.Pair{
				Source: from.Conn, Target: to.Conn, SourceSearch: from.search, TargetSearch: to.search,
				Accepts: j.options.accepts, Selection: j.options.Selection,
			}
			if from.info.InCluster() || to.info.InCluster() {
				p.Slots = from.slots.Intersect(to.slots)
			}
			pairs = append(pairs, pair{p, from, to, i})
		}
	}
	return pairs
}

func (j *job) say(step Step, format string, args ...any) {
	j.options.Report(Event{Step: step, Message: fmt.Sprintf(format, args...)})
}

// repeatAfter is how long a report of progress is held back if it says nothing new.
const repeatAfter = 15 * time.Second

// progressMeter returns a function that reports progress at most once a second. It estimates the time left from how
// fast done approaches total, in any unit.
func (j *job) progressMeter(step Step) func(p Progress, done, total int64) {
	began := clock.Real.Mono()
	lastShown := began
	var lastText string
	return func(p Progress, done, total int64) {
		now := clock.Real.Mono()
		if done <= 0 {
			began = now
		} else if done < total {
			elapsed := now.Sub(began).Seconds()
			p.SecondsLeft = int64(math.Ceil(elapsed * float64(total-done) / float64(done)))
		}

		silence := now.Sub(lastShown)
		if silence >= repeatAfter || silence >= time.Second && p.text() != lastText {
			lastShown = now
			lastText = p.text()
			j.options.Report(Event{Step: step, Progress: &p})
		}
	}
}

// showProgress runs work on a goroutine of its own, and meanwhile reports the keys and bytes that read returns. total
// is about how many keys there are. work must not report anything itself.
func (j *job) showProgress(step Step, total int64, read func() (keys, bytes int64), work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	show := j.progressMeter(step)
	ticker := clock.NewTicker(time.Second / 4)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-ticker.C:
			keys, bytes := read()
			show(Progress{Keys: keys, TotalKeys: max(keys, total), Bytes: bytes}, keys, total)
		}
	}
}

// showKeys is showProgress for work that counts only keys.
func (j *job) showKeys(step Step, keys *atomic.Int64, total int64, work func() error) error {
	return j.showProgress(step, total, func() (int64, int64) { return keys.Load(), 0 }, work)
}

// describeResult says what a comparison without differences has covered.
func (j *job) describeResult(r *verify.Result) string {
	text := fmt.Sprintf("Compared %d keys %v.", r.Equal, j.options.Selection)
	if j.options.Sample > 0 {
		text = fmt.Sprintf("Compared only a sample of %d keys %v.", r.Equal, j.options.Selection)
	}
	if rest := r.Keys() - r.Equal; rest > 0 {
		text += fmt.Sprintf(" Another %d could not be compared.", rest)
	}
	return text
}

// describeAccepted returns a space and a sentence that names the accepted gaps, or "" if there were none.
func (j *job) describeAccepted() string {
	if len(j.accepted) == 0 {
		return ""
	}
	return " Left out by --accept: " + strings.Join(j.accepted, ", ") + "."
}

// reportResult reports a result, and returns ErrDifferent or ErrIncomplete if it shows a difference or a gap.
func (j *job) reportResult(step Step, result verify.Result) error {
	j.options.Report(Event{Step: step, Result: &result})
	if result.Differs() {
		return ErrDifferent
	}
	return j.reportGaps(step, result.Gaps)
}

// describeGaps returns a problem for each gap that is not accepted, and a warning the first time it meets one that is.
func (j *job) describeGaps(gaps verify.Gaps) (warnings, problems []string) {
	for _, name := range slices.Sorted(maps.Keys(gaps)) {
		if !j.options.accepts(name) {
			problems = append(problems, fmt.Sprintf("%s To continue anyway, pass --accept %q.", gaps[name], name))
		} else if !slices.Contains(j.accepted, name) {
			warnings = append(warnings, gaps[name]+" You have accepted that.")
			j.accepted = append(j.accepted, name)
		}
	}
	return warnings, problems
}

// reportGaps reports gaps, and returns ErrIncomplete unless the user has accepted them all.
func (j *job) reportGaps(step Step, gaps verify.Gaps) error {
	warnings, problems := j.describeGaps(gaps)
	for _, text := range warnings {
		j.say(step, "warning: %s", text)
	}
	for _, text := range problems {
		j.say(step, "PROBLEM: %s", text)
	}
	if len(problems) > 0 {
		return ErrIncomplete
	}
	return nil
}
