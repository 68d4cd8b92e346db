package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate/definitions"
	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

// job is what all steps share: the options, and a connection to each server.
type job struct {
	verify.Pair
	options  Options
	canFence bool // the source's writes can be blocked with CONFIG SET

	sourceSettings, targetSettings *settingChanges
	failedBefore                   int64    // the target's failedCommands when the run began
	accepted                       []string // the gaps that have been reported
	lastCutOver                    cutOverRecord
}

func newJob(o Options) *job {
	j := &job{options: o}
	j.Source = &remote.Conn{Endpoint: o.Source.Endpoint, Timeout: o.Timeout}
	j.Target = &remote.Conn{Endpoint: o.Target.Endpoint, Timeout: o.Timeout}
	j.SourceSearch = j.searchReader(j.Source)
	j.TargetSearch = j.searchReader(j.Target)
	j.Accepts = o.accepts
	return j
}

// searchReader returns a reader that may ask for snapshots, unless the user has accepted an outline.
func (j *job) searchReader(c *remote.Conn) *definitions.Reader {
	r := &definitions.Reader{Conn: c}
	if !j.options.accepts(definitions.Details) {
		r.BeforeSnapshot = func() { j.say(Verifying, "Reading the search definitions from a snapshot of %s.", c.Addr) }
	}
	return r
}

func (j *job) close() {
	j.Source.Close()
	j.Target.Close()
}

// identify returns the INFO of both servers. It refuses a Sentinel, which would pass for an empty server.
func (j *job) identify(ctx context.Context) (src, dst client.Info, err error) {
	src, dst, err = j.Info(ctx, "default")
	if isSentinel(src) || isSentinel(dst) {
		err = errors.New("a Sentinel has no data; use the address of its primary")
	}
	return src, dst, err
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

// compare compares the servers and shows its progress.
func (j *job) compare(ctx context.Context) (*verify.Result, error) {
	info, err := j.Source.Info(ctx, "keyspace")
	if err != nil {
		return nil, err
	}
	return compareAll(ctx, j.Pair, j.options.Sample, j.comparisonMeter(info.Keys()))
}

func compareAll(ctx context.Context, p verify.Pair, sample int, progress func(keys int64)) (*verify.Result, error) {
	var compared int64
	result, err := p.CompareKeys(ctx, sample, func(keys int64) {
		compared += keys
		progress(compared)
	})
	if err != nil {
		return nil, err
	}
	return result, p.CompareDefinitions(ctx, result)
}

// comparisonMeter returns a function that shows the progress of a comparison. The source has total keys.
func (j *job) comparisonMeter(total int64) func(keys int64) {
	if sample := int64(j.options.Sample); sample > 0 && sample < total {
		j.say(Verifying, "Comparing a sample of the %d keys.", total)
		total = sample
	}

	show := j.progressMeter(Verifying)
	return func(keys int64) { show(Progress{Keys: keys, TotalKeys: max(keys, total)}, keys, total) }
}

// describeResult says what a comparison without differences has covered.
func (j *job) describeResult(r *verify.Result) string {
	text := fmt.Sprintf("Compared %d keys in all databases.", r.Equal)
	if j.options.Sample > 0 {
		text = fmt.Sprintf("Compared only a sample of %d keys from all databases.", r.Equal)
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
