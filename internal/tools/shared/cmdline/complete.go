package cmdline

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Complete makes shells offer the results of values for an option. Each may end with a tab and its meaning.
func Complete(cmd *cobra.Command, option string, values func(operands []string) []string) {
	complete := func(_ *cobra.Command, operands []string, _ string) ([]string, cobra.ShellCompDirective) {
		return values(operands), cobra.ShellCompDirectiveNoFileComp
	}
	if err := cmd.RegisterFlagCompletionFunc(option, complete); err != nil {
		panic("BUG: " + err.Error())
	}
}

// completePaths makes shells offer files or directories only where the help asks for one.
func completePaths(cmd *cobra.Command) {
	for _, f := range flagsOf(cmd) {
		name, plain := pflag.UnquoteUsage(f)
		_ = cmd.Flags().SetAnnotation(f.Name, quotedKey, []string{f.Usage})                     // the option exists
		f.Usage = plain                                                                         // which shells show
		_ = cmd.RegisterFlagCompletionFunc(f.Name, cobra.FixedCompletions(nil, pathsFor(name))) // Complete has priority
	}
	if cmd.ValidArgsFunction != nil || cmd.ValidArgs != nil {
		return
	}
	cmd.ValidArgsFunction = func(_ *cobra.Command, before []string, _ string) ([]string, cobra.ShellCompDirective) {
		words := strings.Fields(cmd.Use)
		if cmd.DisableFlagParsing || len(before) == 0 && cmd.HasSubCommands() && strings.Contains(cmd.Use, "STORE") {
			return nil, cobra.ShellCompDirectiveDefault // with only directories, shells would drop the subcommands
		}
		return nil, pathsFor(words[min(len(before)+1, len(words)-1)])
	}
}

func pathsFor(valueName string) cobra.ShellCompDirective {
	switch valueName {
	case "FILE", "PATH", "KEY":
		return cobra.ShellCompDirectiveDefault
	case "DIR", "STORE":
		return cobra.ShellCompDirectiveFilterDirs
	}
	return cobra.ShellCompDirectiveNoFileComp
}
