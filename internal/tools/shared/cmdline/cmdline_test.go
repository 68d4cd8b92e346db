package cmdline

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/tools/shared/report"
)

// execute runs a line with a tool whose subcommand copy ends with result. It returns all that was printed.
func execute(line string, result error) (status int, output string) {
	var printed strings.Builder
	env := &Env{Out: report.New(&printed, &printed)}
	root := env.Command(Help{Use: "tool", Short: "do things"}, nil)
	sub := env.Command(Help{Use: "copy FILE", Short: "copy a file", Args: Operands(1, 1, "a file")},
		func([]string) error { return result })
	sub.Flags().Duration("timeout", 0, "give up after this `DURATION`")
	root.AddCommand(sub)
	status = env.Execute(root, strings.Fields(line))
	return status, printed.String()
}

func TestErrorBecomesAStatusAndOneMessage(t *testing.T) {
	broken := errors.New("broken")
	const url = "redis://me:s3cret@host"
	for _, c := range []struct {
		line   string
		result error
		status int
		output string
	}{
		{"copy f", nil, 0, ""},
		{"copy f", broken, 1, "tool copy: broken\n"},
		{"copy f", Exit(3, broken), 3, "tool copy: broken\n"},
		{"copy f", Exit(3, nil), 3, ""},
		{"copy f", Exit(4, fmt.Errorf("wrapped: %w", Exit(3, broken))), 3, "tool copy: wrapped: broken\n"},
		{"copy " + url, errors.New("open " + url), 1, "tool copy: open redis://***@host\n"},
		{"copy f --json", broken, 1, `{"error":"broken","message":"broken","step":"failed"}` + "\n"},
	} {
		if status, output := execute(c.line, c.result); status != c.status || output != c.output {
			t.Errorf("%q with %v: got %d and %q, want %d and %q", c.line, c.result, status, output, c.status, c.output)
		}
	}
}

func TestMistakeIsNamedWithoutItsValue(t *testing.T) {
	for line, want := range map[string]string{
		"":                         "tool: expected a command. Choose from completion, copy, help.",
		"cpoy f":                   `there is no such command. Did you mean "copy"?`,
		"copy f s3cret":            "tool copy: expected a file\nTry 'tool copy --help'.\n",
		"copy f --timeout":         "--timeout needs an argument",
		"copy f --timeout s3cret":  "--timeout takes a duration",
		"copy f --timeuot=s3cret":  `there is no option --timeuot. Did you mean "--timeout"?`,
		"copy f --x=s3cret --json": `"error":"there is no option --x.`,
	} {
		status, output := execute(line, nil)
		if status != 2 || !strings.Contains(output, want) || strings.Contains(output, "s3cret") {
			t.Errorf("%q: got %d and %q, want 2 and %q", line, status, output, want)
		}
	}
}
