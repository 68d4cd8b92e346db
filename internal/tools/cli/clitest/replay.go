package clitest

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
)

// Ports names the servers of a recording. Calls go to "PORT" unless they say otherwise.
type Ports map[string]int

// Replay runs the calls in a file, and expects what the real valkey-cli has printed for them. Blank lines separate the
// calls:
//
//	# A comment.
//	$ --csv -p {OTHER}    the arguments; {NAME} stands for a port, here and in the other lines
//	env FAKETTY=1         variables of the environment
//	< GET k               a line of standard input
//	<< "GET k"            standard input as a Go string, without a further newline
//	| "v"                 a line of standard output
//	! Error               a line of standard error
//	status 1              the exit status, unless it is 0
//
// In the output, a backslash starts an escape as in Go, and \c ends a line that has no newline.
//
// Write only the first five kinds of lines. Then record the others with SIGRUN_TESTS=all go test -rewrite. With
// SIGRUN_TESTS=all each call also runs with valkey-cli, so it must not depend on being the first.
func Replay(t *testing.T, path string, ports Ports) {
	t.Helper()
	text, err := os.ReadFile(path)
	testkit.NoError(t, err)

	var recorded []string
	for paragraph := range strings.SplitSeq(strings.TrimSuffix(string(text), "\n"), "\n\n") {
		e := parseEntry(t, paragraph+"\n", ports)
		if testkit.All() {
			live := ports.describe(Valkey(t).Run(t, ports["PORT"], e.call))
			if scripttest.Rewriting(t) {
				e.output = live
			}
			e.expect(t, "valkey-cli", live)
		}
		e.expect(t, "sigrun cli", ports.describe(Run(t, ports["PORT"], e.call)))
		recorded = append(recorded, e.input+e.output)
	}
	if scripttest.Rewriting(t) {
		testkit.NoError(t, os.WriteFile(path, []byte(strings.Join(recorded, "\n")), 0o644))
	}
}

// entry is one call of a recording.
type entry struct {
	input, output string // the entry's lines, verbatim
	call          Call
}

func parseEntry(t *testing.T, paragraph string, ports Ports) (e entry) {
	t.Helper()
	for line := range strings.Lines(paragraph) {
		kind, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		for name, port := range ports {
			value = strings.ReplaceAll(value, "{"+name+"}", strconv.Itoa(port))
		}
		switch kind {
		case "|", "!", "status":
			e.output += line
			continue
		case "#":
		case "$":
			e.call.Args = value
		case "env":
			e.call.Env = value
		case "<":
			e.call.Stdin += value + "\n"
		case "<<":
			input, err := strconv.Unquote(value)
			testkit.NoError(t, err)
			e.call.Stdin += input
		default:
			t.Fatalf("a recording cannot have the line %q", line)
		}
		e.input += line
	}
	return e
}

func (e entry) expect(t *testing.T, program, got string) {
	t.Helper()
	if got != e.output {
		t.Errorf("%s\n%s prints\n%s\nbut the recording has\n%s", e.input, program, got, e.output)
	}
}

// describe returns the lines of a recording for a result.
func (ports Ports) describe(r Result) string {
	text := escapeLines("|", Untimed(r.Stdout)) + escapeLines("!", r.Stderr)
	for name, port := range ports {
		text = strings.ReplaceAll(text, ":"+strconv.Itoa(port), ":{"+name+"}")
	}
	if r.Status != 0 {
		text += fmt.Sprintf("status %d\n", r.Status)
	}
	return text
}

func escapeLines(kind, output string) string {
	var lines strings.Builder
	for line := range strings.Lines(output) {
		line, complete := strings.CutSuffix(line, "\n")
		quoted := strconv.QuoteToASCII(line)
		line = strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
		if !complete {
			line += `\c`
		}
		if line != "" {
			line = " " + line
		}
		lines.WriteString(kind + line + "\n")
	}
	return lines.String()
}

var slowNote = regexp.MustCompile(`\(\d+\.\d\ds\)\n`)

// Untimed drops the notes about slow commands, which a cli adds when the machine stalls.
func Untimed(output string) string { return slowNote.ReplaceAllString(output, "") }
