// Package cmdline is what the commands of Sigrun's own tools share: their surroundings, their help, the options for a
// server, and the way from an error to an exit status.
//
// No error of this package quotes an operand or a value, because a misplaced one may be a password or a private key.
package cmdline

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sigrun/internal/base/spelling"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/report"
)

// Env is the surroundings of a command.
type Env struct {
	In     io.Reader
	Out    report.Printer // from report.New; --json changes it, so copy it only once the command runs
	Getenv func(string) string
	// Context returns the context that a signal ends. Until the first call, a signal ends the process.
	Context func() context.Context
}

// Command returns a command with --json. A nil run makes it a mere group of subcommands.
func (env *Env) Command(h Help, run func(args []string) error) *cobra.Command {
	cmd := h.Command()
	if run == nil {
		cmd.RunE = refuseSubcommand
		return cmd
	}
	cmd.RunE = func(_ *cobra.Command, args []string) error { return run(args) }
	cmd.Flags().BoolVar(&env.Out.JSON, "json", false, "print one JSON object per line")
	return cmd
}

func refuseSubcommand(group *cobra.Command, args []string) error {
	var names []string
	for _, cmd := range subcommands(group) {
		names = append(names, cmd.Name())
	}
	list := "Choose from " + strings.Join(names, ", ") + "."
	if len(args) == 0 {
		return Usage("expected a command. %s", list)
	}
	return Usage("there is no such command.%s", cmp.Or(Suggest(args[0], names), " "+list))
}

// Suggest returns a sentence to append to the complaint about a word, or "".
func Suggest(word string, names []string) string {
	if name := spelling.Closest(word, names); name != "" {
		return fmt.Sprintf(" Did you mean %q?", name)
	}
	return ""
}

// Operands accepts from least to most operands, and otherwise says what is expected.
func Operands(least, most int, expected string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) < least || len(args) > most {
			return Usage("expected %s", expected)
		}
		return nil
	}
}

// Confirm asks a question that yes answers with true. It does not wait, so that the work can go on meanwhile.
func (env *Env) Confirm(question string) <-chan bool {
	env.Out.Ask(question + " [y/N] ")
	answer := make(chan bool, 1)
	go func() {
		line, err := bufio.NewReader(env.In).ReadString('\n') // no answer is a no
		env.Out.Answered(err == nil && report.IsTerminal(env.In))
		line = strings.ToLower(strings.TrimSpace(line))
		answer <- line == "y" || line == "yes"
	}()
	return answer
}

// exitError is an error with the exit status that it leads to.
type exitError struct {
	error   // nil if the command has said all there is to say
	status  int
	isUsage bool
}

func (e exitError) Error() string { return fmt.Sprint(e.error) }
func (e exitError) Unwrap() error { return e.error }

// Usage returns the error for a mistake on the command line, as fmt.Errorf does. Its exit status is 2.
func Usage(format string, args ...any) error { return exitError{fmt.Errorf(format, args...), 2, true} }

// Exit gives err an exit status other than 1, unless it has one. With a nil err, the command ends without a message.
func Exit(status int, err error) error {
	if errors.As(err, new(exitError)) {
		return err
	}
	return exitError{error: err, status: status}
}

// Execute runs the command that args name in the tree, prints its error, and returns the exit status.
func (env *Env) Execute(root *cobra.Command, args []string) (status int) {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetArgs(append([]string{}, args...)) // nil would mean os.Args
	root.SetOut(env.Out.Out)
	root.SetErr(env.Out.Err)
	root.SetFlagErrorFunc(explainFlagError)
	root.SetHelpFunc(printHelp)
	prepare(root)

	cmd, err := root.ExecuteC()
	env.Out.Clear()
	if err = cmp.Or(err, env.Out.Failure()); err == nil {
		return 0
	}
	exit, hasStatus := errors.AsType[exitError](err)
	if !hasStatus {
		exit = exitError{error: err, status: 1}
	}
	if exit.isUsage {
		env.Out.JSON = env.Out.JSON || slices.Contains(args, "--json") // the parser may not have come so far
		err = fmt.Errorf("%w\nTry '%s --help'.", err, cmd.CommandPath())
	}
	if exit.error != nil {
		env.Out.Fail(cmd.CommandPath(), hideSecrets(err.Error(), args))
	}
	return exit.status
}

// hideSecrets removes the logins of URLs and the private keys of a command line from a message. One that stands in the
// place of a file name, for example, comes back in an error of the system.
func hideSecrets(message string, args []string) string {
	for _, arg := range args {
		_, url, _ := strings.Cut(arg, "://")
		if at := strings.LastIndexByte(url, '@'); at > 0 {
			message = strings.ReplaceAll(message, url[:at+1], "***@")
		}
		if start := strings.Index(arg, privateKeyPrefix); start >= 0 {
			message = strings.ReplaceAll(message, arg[start:], "***")
		}
	}
	return message
}

// expectedValues describes the types of pflag, whose own errors quote the value.
var expectedValues = map[string]string{
	"bool": "no value", "int": "a whole number", "int64": "a whole number", "duration": "a duration such as 30s or 2h",
}

func explainFlagError(cmd *cobra.Command, err error) error {
	switch err := err.(type) {
	case *pflag.ValueRequiredError:
		if err.GetSpecifiedName() == "h" && cmd.Flags().NFlag()+cmd.Flags().NArg() == 0 {
			return pflag.ErrHelp // only on its own; otherwise -h sets the host
		}
		return Usage("--%s needs an argument", err.GetFlag().Name)
	case *pflag.InvalidValueError:
		name, expected := err.GetFlag().Name, expectedValues[err.GetFlag().Value.Type()]
		switch {
		case MayBeSecret(err.GetValue()):
			return Usage("--%s is missing its value", name)
		case expected != "":
			return Usage("--%s takes %s", name, expected)
		}
		return Usage("--%s: %w", name, err.Unwrap())
	case *pflag.NotExistError:
		name := err.GetSpecifiedName()
		if err.GetSpecifiedShortnames() != "" {
			return Usage("there is no option -%s", name)
		}
		if !MayBeSecret(name) {
			var names []string
			cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
			return Usage("there is no option --%s.%s", name, Suggest("--"+name, names))
		}
	}
	return Usage("an option is malformed")
}

// MayBeSecret reports whether a word of the command line looks like a URL or a private key, and so must not be shown.
func MayBeSecret(word string) bool {
	return client.MayHoldPassword(word) || strings.Contains(word, privateKeyPrefix)
}

const privateKeyPrefix = "AGE-SECRET-KEY-"
