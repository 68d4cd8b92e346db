// Package ldb is the Lua debugger behind SCRIPT DEBUG: stepping, breakpoints, and the commands
// that inspect a stopped script. Its output is a list of lines in the words of Valkey 9.1, whose
// tags clients look for. It knows no connection and no data.
package ldb

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/script/lua"
)

// Bounds on what a script or a client can make the debugger hold.
const (
	maxBreakpoints = 64
	maxOutput      = 16 << 20 // bytes between two stops
	lineOverhead   = 16       // bytes that a line takes besides its text
)

var errAborted = errors.New("script aborted for user request")

// Debugger debugs one run of a script. Only the caller that runs the script may use it.
type Debugger struct {
	await       func() ([]string, error)
	source      []string
	breakpoints []int
	thread      *lua.Thread // the stopped thread; nil while the script runs
	line        int         // the current line, counted from 1
	stepping    bool
	requested   string // why the script must stop at the next line; "" if it need not
	aborted     bool

	output      []string
	outputBytes int
	maxLen      int  // bytes shown of a value or a reply; 0 for no limit
	knowsMaxLen bool // the user has set maxlen, or has seen the hint about it
}

// New returns a debugger that stops at the first line. Whenever it needs a command, it calls
// await, which should first send Output to the client. An error of await ends the script.
func New(source string, await func() (command []string, err error)) *Debugger {
	return &Debugger{
		await: await, source: strings.Split(strings.TrimRight(source, "\r\n"), "\n"), stepping: true, maxLen: 256,
	}
}

// Output returns the lines since its last call. They contain no line breaks.
func (d *Debugger) Output() (lines []string) {
	lines, d.output, d.outputBytes = d.output, nil, 0
	return lines
}

func (d *Debugger) printf(format string, args ...any) {
	if d.outputBytes > maxOutput {
		return
	}
	line := strings.NewReplacer("\r", " ", "\n", " ").Replace(fmt.Sprintf(format, args...))
	d.output = append(d.output, line)
	d.outputBytes += len(line) + lineOverhead
	if d.outputBytes > maxOutput {
		d.output = append(d.output, "<hint> Too much output. The rest is left out.")
	}
}

// Hook implements lua.Hook.
func (d *Debugger) Hook(t *lua.Thread, line int) error {
	if d.thread != nil { // the command eval has called into the script
		return nil
	}
	d.line = line
	reason := d.requested
	switch {
	case reason != "":
	case slices.Contains(d.breakpoints, line):
		reason = "break point"
	case d.stepping:
		reason = "step over"
	default:
		return nil
	}
	d.thread, d.stepping, d.requested, d.outputBytes = t, false, "", 0
	d.printf("* Stopped at %d, stop reason = %s", line, reason)
	d.printLine(line)
	for d.thread != nil {
		command, err := d.await()
		if err != nil {
			return err
		}
		d.execute(command)
		if d.aborted {
			return errAborted
		}
	}
	return nil
}

// TimeOut stops a script that has run for too long, at its next line.
func (d *Debugger) TimeOut() { d.requested = "timeout reached, infinite loop?" }

// Breakpoint implements the Lua function server.breakpoint, which stops at the next line.
func (d *Debugger) Breakpoint(t *lua.Thread, _ []lua.Value) []lua.Value {
	d.requested = "server.breakpoint() called"
	return t.Return1(lua.Bool(true))
}

// Debug implements the Lua function server.debug, which prints its arguments.
func (d *Debugger) Debug(t *lua.Thread, args []lua.Value) []lua.Value {
	p := printer{limit: maxOutput - d.outputBytes}
	for i, v := range args {
		if i > 0 {
			p.add(", ")
		}
		p.value(v, 0)
	}
	t.State.Charge(len(p.text))
	d.printf("<debug> line %d: %s", d.line, p.text)
	return nil
}

// Called shows a command of the script while the user steps. The command got either a reply,
// in RESP, or a refusal.
func (d *Debugger) Called(argv [][]byte, reply []byte, refusal error) {
	if !d.stepping {
		return
	}
	const shown = 10
	line := []byte("<command>")
	for _, arg := range argv[:min(len(argv), shown)] {
		line = append(append(line, ' '), arg...)
	}
	if len(argv) > shown {
		line = fmt.Appendf(line, " ... (%d more)", len(argv)-shown-1) // Valkey counts one too few
	}
	d.printf("%s", line)
	if refusal != nil {
		d.printf("<error> %s", strings.TrimPrefix(refusal.Error(), "ERR "))
		return
	}
	d.printTrimmed("<reply> ", func(p *printer) { p.reply(reply) })
	if reply[0] == '-' {
		d.printf("<error> %s", reply)
	}
}

func (d *Debugger) printLine(n int) {
	arrow, mark, text := "  ", ' ', "<out of range source code line>"
	if n == d.line {
		arrow = "->"
	}
	if slices.Contains(d.breakpoints, n) {
		mark = '#'
	}
	if n <= len(d.source) { // Lua also ends a line at a lone CR
		text = d.source[n-1]
	}
	d.printf("%s%c%-3d %s", arrow, mark, n, text)
}
