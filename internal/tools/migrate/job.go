package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/verify"
)

// job is what all steps share.
type job struct {
	options        Options
	source, target *side

	swaps       bool              // the method is byReplication
	tookOver    bool              // the target has taken over, in this run or an earlier one
	hasReopened bool              // the run has lifted the fence of a target that has been a source before
	writers     *writerWatch      // nil unless the user has confirmed a cutover that cannot stop the writes
	accepted    []string          // the accepted gaps that have been reported
	problems    []string          // the texts of the others
	warnedOnce  sync.Once         // about a state file
	copiedSetUp map[string]string // the source's users and settings when they were copied; see sourceSetUp
}

func newJob(o Options) *job {
	o.Source.Timeout, o.Target.Timeout = o.Timeout, o.Timeout
	o.Source.SentinelOption, o.Target.SentinelOption = "--source-sentinel", "--target-sentinel"
	j := &job{options: o}
	j.source, j.target = newSide(j, "source", o.Source), newSide(j, "target", o.Target)
	return j
}

func (j *job) sides() []*side { return []*side{j.source, j.target} }

// find finds the primaries of both sides.
func (j *job) find(ctx context.Context) error {
	return inTurn(ctx, j.source.find, j.target.find, j.chooseDatabase)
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
				Accepts: j.options.accepts, Selection: j.options.Selection, Indexes: j.indexMove(),
			}
			if from.info.InCluster() || to.info.InCluster() {
				p.Slots = from.slots.Intersect(to.slots)
			}
			pairs = append(pairs, pair{p, from, to, i})
		}
	}
	return pairs
}

// out returns the printer for a step.
func (j *job) out(step Step) report.Printer { return j.options.Out.At(string(step)) }

func (j *job) say(step Step, format string, args ...any) { j.out(step).Say(format, args...) }

// meter begins to show the progress of a step.
func (j *job) meter(step Step) *report.Meter { return j.out(step).Meter("", report.Keys, 0) }

// showKeys calls work, and meanwhile shows how many of about total keys it has counted.
func (j *job) showKeys(step Step, keys *atomic.Int64, total int64, work func() error) error {
	read := func() report.Progress { return report.Progress{Keys: keys.Load(), TotalKeys: total} }
	return j.meter(step).Watch(read, work)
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
	return " You have accepted: " + strings.Join(j.accepted, ", ") + "."
}

// reportResult reports a result, and returns ErrDifferent or ErrIncomplete if it shows a difference or a gap.
func (j *job) reportResult(step Step, result verify.Result) error {
	j.out(step).Result("result", &result, "%s", resultText(&result))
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
		j.out(step).Warn("%s", text)
	}
	for _, text := range problems {
		if !slices.Contains(j.problems, text) {
			j.problems = append(j.problems, text)
			j.out(step).Problem("%s", text)
		}
	}
	if len(problems) > 0 {
		return remote.Markf(ErrIncomplete, "a PROBLEM has ended the run")
	}
	return nil
}

type task = func(context.Context) error

// inTurn runs tasks until one fails.
func inTurn(ctx context.Context, tasks ...task) error {
	for _, t := range tasks {
		if err := t(ctx); err != nil {
			return err
		}
	}
	return nil
}
