package cmdline

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sigrun/internal/tools/shared/report"
)

// Help describes a command. The man pages are made of it too.
type Help struct {
	Use      string // the name and the operands, as in "verify STORE"
	Short    string // for the list of commands: lower case, without a period
	Long     string
	Examples string // command lines, with comments after #
	Statuses string // "" for "0 success, 1 failure, 2 wrong usage"
	Args     cobra.PositionalArgs
}

// The keys of the annotations that hold parts of the help.
const (
	statusesKey  = "statuses"
	variablesKey = "variables"
	sectionKey   = "section " // followed by the index of the section's first option
	rareKey      = "rare"     // of an option that the help only names
	quotedKey    = "quoted"   // an option's text with its backquotes
)

// Command returns a command with this help, but without options or an action.
func (h Help) Command() *cobra.Command {
	cmd := &cobra.Command{Use: h.Use, Short: h.Short, Long: h.Long, Example: h.Examples, Args: h.Args}
	if h.Args == nil {
		cmd.Args = cobra.ArbitraryArgs // otherwise cobra would quote an unknown subcommand
	}
	cmd.Annotations = map[string]string{
		statusesKey: cmp.Or(h.Statuses, "0 success, 1 failure, 2 wrong usage"), sectionKey + "0": "Options",
	}
	cmd.Flags().SortFlags = false
	return cmd
}

// Section returns the options of a command. The help shows those that are defined from now on under a heading. In an
// option's text, backquotes mark the name of its value.
func Section(cmd *cobra.Command, heading string) *pflag.FlagSet {
	cmd.Annotations[sectionKey+strconv.Itoa(len(flagsOf(cmd)))] = heading
	return cmd.Flags()
}

// Variable adds environment variables to the help of a command.
func Variable(cmd *cobra.Command, names, meaning string) {
	if line := fmt.Sprintf("  %-31s  %s\n", names, meaning); !strings.Contains(cmd.Annotations[variablesKey], line) {
		cmd.Annotations[variablesKey] += line
	}
}

func flagsOf(cmd *cobra.Command) (all []*pflag.Flag) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) { all = append(all, f) })
	return all
}

func subcommands(cmd *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool { return c.Hidden })
}

// prepare adds --help and the completion of paths to a tree.
func prepare(cmd *cobra.Command) {
	completePaths(cmd)
	if cmd.Flags().ShorthandLookup("h") != nil { // the host
		cmd.Flags().Bool("help", false, "show this help")
	} else {
		cmd.Flags().BoolP("help", "h", false, "show this help")
	}
	for _, sub := range cmd.Commands() {
		prepare(sub)
	}
}

func printHelp(cmd *cobra.Command, _ []string) {
	out := cmd.OutOrStdout()
	section := func(heading, body string) {
		if body != "" {
			fmt.Fprintf(out, "\n%s:\n%s\n", heading, strings.TrimRight(body, "\n"))
		}
	}
	_, operands, _ := strings.Cut(cmd.Use, " ")
	fmt.Fprintf(out, "Usage: %s\n\n%s\n", strings.TrimSpace(cmd.CommandPath()+" "+operands),
		cmp.Or(cmd.Long, strings.ToUpper(cmd.Short[:1])+cmd.Short[1:]+"."))

	commands := ""
	for _, sub := range subcommands(cmd) {
		commands += fmt.Sprintf("  %-12s  %s\n", sub.Name(), sub.Short)
	}
	section("Commands", commands)
	section("Examples", Indent(cmd.Example))
	flags := flagsOf(cmd)
	for first, i := 0, 1; i <= len(flags); i++ {
		if i == len(flags) || cmd.Annotations[sectionKey+strconv.Itoa(i)] != "" {
			section(cmd.Annotations[sectionKey+strconv.Itoa(first)], describeFlags(flags[first:i], report.Width(out)))
			first = i
		}
	}
	section("Environment", cmd.Annotations[variablesKey])
	section("Exit status", Indent(cmd.Annotations[statusesKey]))
}

// Indent indents the lines of a section of help.
func Indent(text string) (indented string) {
	for line := range strings.Lines(text) {
		indented += "  " + line
	}
	return indented
}

// describeFlags wraps lines only on a terminal, so that grep finds whole entries.
func describeFlags(flags []*pflag.Flag, width int) string {
	common := &pflag.FlagSet{}
	var rare []string
	for _, f := range flags {
		if f.Annotations[rareKey] != nil {
			rare = append(rare, "--"+f.Name)
		} else if f.Name != "help" {
			shown := *f
			shown.Usage = f.Annotations[quotedKey][0]
			shown.NoOptDefVal = "" // the text names an optional value
			if f.Value.Type() == "bool" {
				shown.Value = struct{ pflag.Value }{f.Value} // with IsBoolFlag, its name would end with [=true|false]
			}
			common.AddFlag(&shown)
		}
	}
	text := common.FlagUsagesWrapped(width)
	if rare != nil {
		text += "Rarely needed, and explained by 'sigrun cli --help': " + strings.Join(rare, ", ") + "."
	}
	return text
}
