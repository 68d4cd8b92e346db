// Package report is how a tool talks to its user: results, warnings, problems, questions and progress.
//
// As text, results go to standard output and all else to standard error. As JSON, each is an object on a line of
// standard output, with one field that names its kind, such as "message", "warning" or "progress", and maybe "step".
package report

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize"

	"sigrun/internal/base/clock"
)

// Printer writes each line with one call. One that comes from New is safe for concurrent use, and so are its copies.
type Printer struct {
	Out   io.Writer // for results
	Err   io.Writer // for warnings and progress
	Clock clock.Clock
	JSON  bool

	step   string
	screen *screen
}

// New returns a printer that shows progress as a bar if err is a terminal.
func New(out, err io.Writer) Printer {
	return Printer{Out: out, Err: err, Clock: clock.Real, screen: &screen{terminal: err}}
}

// At returns a printer that labels everything with a step of the work.
func (p Printer) At(step string) Printer {
	p.step = step
	return p
}

// Result prints a result: the text for people, or else value in the JSON field kind.
func (p Printer) Result(kind string, value any, format string, args ...any) {
	p.print(p.Out, fmt.Sprintf(format, args...), fields{kind: value})
}

// Say prints a result that is only a sentence.
func (p Printer) Say(format string, args ...any) { p.sentence(p.Out, "message", "", format, args...) }

// Note prints a remark that must stay out of the results, because programs may read those.
func (p Printer) Note(format string, args ...any) { p.sentence(p.Err, "message", "", format, args...) }

// Warn prints a warning.
func (p Printer) Warn(format string, args ...any) {
	p.sentence(p.Err, "warning", "warning: ", format, args...)
}

// Problem prints one of the reasons why the tool will not report success.
func (p Printer) Problem(format string, args ...any) {
	p.sentence(p.Err, "problem", "PROBLEM: ", format, args...)
}

// Fail prints the error that ends a program.
func (p Printer) Fail(program, text string) {
	p.print(p.Err, program+": "+text, fields{"step": "failed", "message": text, "error": text})
}

// Table returns a printer whose results are the rows of a table, with tabs between their cells. flush prints them.
func (p Printer) Table(header string) (rows Printer, flush func() error) {
	if p.JSON {
		return p, func() error { return nil }
	}
	table := tabwriter.NewWriter(p.Out, 0, 0, 2, ' ', 0)
	p.Out = table
	p.Say("%s", header)
	return p, table.Flush
}

type fields map[string]any

func (p Printer) sentence(to io.Writer, kind, prefix, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	p.print(to, prefix+text, fields{kind: text})
}

func (p Printer) print(to io.Writer, text string, object fields) {
	if !p.JSON {
		p.screen.print(to, p.label(text))
		return
	}
	if p.step != "" {
		object["step"] = p.step
	}
	line, err := json.Marshal(object)
	if err != nil {
		panic("BUG: a result has no JSON form: " + err.Error())
	}
	p.screen.print(p.Out, string(line))
}

// label puts the step into a column before the text.
func (p Printer) label(text string) string {
	if p.step == "" {
		return text
	}
	const indent = "          "
	return fmt.Sprintf("%-*s%s", len(indent), p.step, strings.ReplaceAll(text, "\n", "\n"+indent))
}

// Reminder prints the warnings about a failure that lasts: the first one at once, and then one every half minute. The
// zero value is ready for a new failure. It is not safe for concurrent use.
type Reminder struct {
	due clock.Mono // time of the next warning; 0 before the first
}

// Warn prints a warning if one is due.
func (r *Reminder) Warn(p Printer, format string, args ...any) {
	if now := p.Clock.Mono(); now >= r.due {
		r.due = now.Add(30 * time.Second)
		p.Warn(format, args...)
	}
}

// Bytes formats a size, as in "1.2 MB".
func Bytes(n int64) string { return humanize.Bytes(uint64(n)) }

// Keys formats a number of keys, as in "1,200 keys".
func Keys(n int64) string {
	if n == 1 {
		return "1 key"
	}
	return humanize.Comma(n) + " keys"
}

// Time formats milliseconds since the epoch, as in "2026-12-30T14:05:00.250Z".
func Time(millis int64) string {
	return time.UnixMilli(millis).UTC().Format("2006-01-02T15:04:05.000Z")
}
