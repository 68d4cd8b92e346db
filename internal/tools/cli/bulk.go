package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/cli/modes"
	"sigrun/internal/tools/shared/bulk"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/format"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/syntax"
)

// bulkRun is one use of --delete, --expire, --export or --import.
type bulkRun struct {
	program *program
	job     bulk.Job               // each pass runs a copy
	out     io.Writer              // for counts and results
	total   int64                  // the keys that the first pass has counted
	layout  *deployment.Deployment // from the last pass; nil if that only read a file
}

// bulkPass is a pass over the keys.
type bulkPass func(*bulk.Job, context.Context) error

// bulkPlan describes an operation.
type bulkPlan struct {
	count, apply bulkPass
	question     string // with %s for the keys; "" if the operation needs no confirmation
	past         string // such as "Deleted"
}

func (p *program) runBulk() error {
	if err := p.dispatchBulk(); err != nil {
		return fmt.Errorf("Error: %w", err)
	}
	return nil
}

func (p *program) dispatchBulk() error {
	if err := p.checkStrictly(); err != nil {
		return err
	}
	action, err := p.bulkAction()
	if err != nil {
		return err
	}
	selection, err := p.bulkSelection()
	if err != nil {
		return err
	}
	selection.DB = p.session.Endpoint.DB

	b := &bulkRun{program: p, job: bulk.Job{Server: p.session.Endpoint, Selection: selection}, out: p.session.Out}
	actions := map[string]func(value string) error{
		"--delete": b.delete, "--expire": b.expire, "--export": b.export, "--import": b.importFile,
	}
	err = actions[action](p.given[action])
	if err == nil && b.layout != nil {
		fmt.Fprintln(b.out, b.layout.Summary(selection.DB))
	}
	return err
}

func (b *bulkRun) delete(string) error {
	return b.run(bulkPlan{(*bulk.Job).Count, (*bulk.Job).Delete, "Delete %s", "Deleted"})
}

func (b *bulkRun) expire(value string) error {
	seconds, err := strconv.ParseInt(value, 10, 64)
	if err != nil || seconds <= 0 {
		return bulk.ErrTTL
	}
	apply := func(j *bulk.Job, ctx context.Context) error { return j.Expire(ctx, seconds) }
	return b.run(bulkPlan{(*bulk.Job).Count, apply, "Set a TTL of " + value + " seconds on %s", "Set the TTL of"})
}

func (b *bulkRun) export(path string) error {
	disk := vfs.OS("")
	apply := func(j *bulk.Job, ctx context.Context) error {
		write := func(file io.Writer) error { return j.Export(ctx, file) }
		if err := vfs.ReplaceFile(disk, path, path+".partial-"+rng.Hex(8), 0o600, write); err != nil {
			read := report.Keys(j.Report.Done.Keys)
			j.Report = bulk.Report{}
			return fmt.Errorf("%w after %s; %s was not written", explainInterrupt(err), read, path)
		}
		return nil
	}
	switch {
	case path == "-":
		b.out = b.program.session.ErrOut
		apply = func(j *bulk.Job, ctx context.Context) error { return j.Export(ctx, b.program.session.Out) }
	case vfs.Exists(disk, path): // the file may hold the only copy of deleted keys
		return fmt.Errorf("%s already exists; remove it or choose another name", path)
	}
	return b.run(bulkPlan{(*bulk.Job).Count, apply, "", "Exported"})
}

func (b *bulkRun) importFile(path string) error {
	if path == "-" {
		return errors.New("--import needs a regular file, because it checks the whole export first")
	}
	file, err := vfs.OpenData(vfs.OS(""), path)
	if err != nil {
		return err
	}
	defer file.Close()
	content := func() io.Reader { return io.NewSectionReader(file, 0, math.MaxInt64) }
	replace := b.program.has("--replace")
	plan := bulkPlan{
		count:    func(j *bulk.Job, ctx context.Context) error { return j.Check(ctx, content()) },
		apply:    func(j *bulk.Job, ctx context.Context) error { return j.Import(ctx, content(), replace) },
		question: "Import %s",
		past:     "Imported",
	}
	if replace {
		plan.question += " and overwrite existing keys"
	}
	return b.run(plan)
}

// run counts the keys, asks for confirmation, and applies the operation.
func (b *bulkRun) run(plan bulkPlan) error {
	found, err := b.pass("Found", plan.count)
	if err != nil {
		return fmt.Errorf("%w; nothing was changed", err)
	}
	b.total = found.Done.Keys
	keys := report.Keys(b.total)
	if found.Shards > 1 {
		keys += fmt.Sprintf(" across all %d shards", found.Shards)
	}
	fmt.Fprintf(b.out, "Found %s%s\n", keys, listSample(found.Done))
	b.printSkipped("Skipping", found)
	if found.Skipped[bulk.Unreadable].Keys > 0 { // a script would mistake the result for a complete one
		return errors.New("this user may not read some of the keys, so narrow the prefix; nothing was changed")
	}
	if b.program.has("--dry-run") {
		return nil
	}
	if plan.question != "" {
		if b.total == 0 {
			return nil
		}
		if err := b.confirm(fmt.Sprintf(plan.question, keys)); err != nil {
			return err
		}
	}
	result, err := b.pass(plan.past, plan.apply)
	fmt.Fprintf(b.out, "%s %s.\n", plan.past, report.Keys(result.Done.Keys))
	b.printSkipped("Skipped", result)
	return err
}

func (b *bulkRun) confirm(question string) error {
	p := b.program
	if p.has("--yes") {
		return nil
	}
	if !isTerminal(p.stdin) {
		return errors.New("standard input is not a terminal, so add --yes to confirm; nothing was changed")
	}
	fmt.Fprintf(p.session.ErrOut, "%s (%s, database %d)? [y/N] ", question, p.session.Endpoint, b.job.DB)
	answer, _ := p.plain.Read() // no input means no
	if !syntax.Is([]string{strings.TrimSpace(answer)}, "y", "yes") {
		return errors.New("cancelled; nothing was changed")
	}
	return nil
}

// pass runs a job until it ends or the user presses Ctrl-C, and shows its progress.
func (b *bulkRun) pass(verb string, run bulkPass) (bulk.Report, error) {
	ctx, stop := modes.Interruptible()
	defer stop()
	out := report.New(b.out, b.program.session.ErrOut)
	defer out.Clear()
	meter := out.Meter(verb, report.Keys, b.total)

	job := b.job
	job.Progress = func() {
		meter.Set(report.Progress{Keys: job.Report.Done.Keys, TotalKeys: b.total})
		clock.Sleep(b.program.interval)
	}
	err := run(&job, ctx)
	b.layout = job.Layout
	return job.Report, explainInterrupt(err)
}

func explainInterrupt(err error) error {
	if errors.Is(err, context.Canceled) {
		return errors.New("stopped by Ctrl-C")
	}
	return err
}

func (b *bulkRun) printSkipped(verb string, r bulk.Report) {
	for _, why := range slices.Sorted(maps.Keys(r.Skipped)) {
		fmt.Fprintf(b.out, "%s %s (%s)%s\n", verb, report.Keys(r.Skipped[why].Keys), why, listSample(r.Skipped[why]))
	}
}

// listSample returns the end of a sentence about the keys, with a line for each name in the sample.
func listSample(t bulk.Tally) string {
	if len(t.Sample) == 0 {
		return "."
	}
	lines := []string{":"}
	if t.Keys > int64(len(t.Sample)) {
		lines[0] = ", including:"
	}
	for _, name := range t.Sample {
		lines = append(lines, format.Quote(string(name)))
	}
	return strings.Join(lines, "\n  ")
}
