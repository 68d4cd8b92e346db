package shadow

import (
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

const (
	maxExamples  = 3       // for each command
	maxLatencies = 100_000 // for each side
)

// outcome is what became of a sampled command.
type outcome struct {
	kind   outcomeKind
	detail string // the difference, or the reason for a refusal or for not comparing
}

type outcomeKind int

const (
	accepted outcomeKind = iota
	refused
	equal
	equalAndEmpty
	different
	notCompared
)

func skip(reason string) outcome   { return outcome{notCompared, reason} }
func refuse(reason string) outcome { return outcome{refused, reason} }

// tally collects the outcomes of all samplers. It is safe for concurrent use.
type tally struct {
	began clock.Mono

	mu                         sync.Mutex
	total                      Progress
	commands                   map[string]*Command
	oldLatencies, newLatencies []time.Duration
	notes                      []string
}

func newTally() *tally { return &tally{began: clock.Real.Mono(), commands: map[string]*Command{}} }

// count records the outcome of a call that was sampled n times.
func (t *tally) count(c *call, o outcome, n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	row := t.commands[c.name]
	if row == nil {
		row = &Command{Reasons: map[string]int64{}}
		t.commands[c.name] = row
	}
	t.total.add(o.kind, n)
	row.add(o.kind, n)

	if o.kind == notCompared {
		row.Reasons[o.detail] += n
	}
	if (o.kind == different || o.kind == refused) && len(row.Examples) < maxExamples {
		example := Example{DB: c.DB, Command: c.String(), Refused: o.kind == refused, Problem: o.detail}
		if !slices.Contains(row.Examples, example) {
			row.Examples = append(row.Examples, example)
		}
	}
}

func (c *Counts) add(kind outcomeKind, n int64) {
	counters := [...]*int64{
		accepted: &c.Accepted, refused: &c.Refused, equal: &c.Equal, equalAndEmpty: &c.Equal,
		different: &c.Different, notCompared: &c.NotCompared,
	}
	*counters[kind] += n
	c.Sampled += n
	if kind == equalAndEmpty {
		c.Empty += n
	}
}

func (t *tally) drop(n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.total.Dropped += n
}

func (t *tally) note(sentence string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.notes = append(t.notes, sentence)
}

func (t *tally) addLatency(old, new time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.oldLatencies) < maxLatencies {
		t.oldLatencies = append(t.oldLatencies, old)
		t.newLatencies = append(t.newLatencies, new)
	}
}

func (t *tally) progress() Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.total.Seconds = int64(clock.Real.Mono().Sub(t.began).Round(time.Second).Seconds())
	return t.total
}

// report must not be called before the samplers have ended.
func (t *tally) report(old, new Side) *Report {
	old.Latency = summarize(t.oldLatencies)
	new.Latency = summarize(t.newLatencies)
	r := &Report{Verdict: Undecided, Progress: t.progress(), Commands: t.commands, Old: old, New: new, Notes: t.notes}
	if r.Different > 0 || r.Refused > 0 {
		r.Verdict = Different
	} else if r.Equal > 0 {
		r.Verdict = Equal
	}
	return r
}

func summarize(latencies []time.Duration) Latency {
	n := len(latencies)
	if n == 0 {
		return Latency{}
	}
	slices.Sort(latencies)
	return Latency{Reads: n, Median: latencies[n/2].Microseconds(), P99: latencies[n*99/100].Microseconds()}
}
