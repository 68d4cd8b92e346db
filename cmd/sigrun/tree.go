package main

import (
	"fmt"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"sigrun/internal/base/version"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup"
	"sigrun/internal/tools/console"
	"sigrun/internal/tools/devservers"
	"sigrun/internal/tools/migrate"
	"sigrun/internal/tools/quorumtool"
	"sigrun/internal/tools/reshard"
	"sigrun/internal/tools/shared/cmdline"
)

// commandTree returns all commands, in the order of the help.
func commandTree(env *cmdline.Env) *cobra.Command {
	cobra.EnableCommandSorting = false
	root := env.Command(cmdline.Help{
		Use: "sigrun COMMAND", Short: "in-memory database for Valkey and Redis clients",
		Long:     "Sigrun is an in-memory database for Valkey and Redis clients.",
		Examples: "sigrun server\nsigrun cli PING\n" + helpExamples,
	}, nil)
	for _, a := range applets {
		root.AddCommand(a.command())
	}
	cluster := env.Command(cmdline.Help{
		Use: "cluster COMMAND", Short: "run a local cluster for development", Examples: "sigrun cluster up",
	}, nil)
	clusterUp, quorumUp := devservers.ClusterCommand(env, launchNode), devservers.QuorumCommand(env, launchNode)
	clusterUp.ValidArgsFunction, quorumUp.ValidArgsFunction = completeSettings, completeSettings
	cluster.AddCommand(clusterUp)
	quorum := env.Command(cmdline.Help{
		Use: "quorum COMMAND", Short: "run, inspect, reshard and repair quorum groups",
		Long: `Runs, inspects, reshards and repairs quorum groups, which fail over by themselves.
For a group on three machines, start 'sigrun server' on each with the same config file:

  quorum-members 10.0.0.1:6379 10.0.0.2:6379 10.0.0.3:6379
  quorum-secret  A-RANDOM-SECRET
  requirepass    THE-PASSWORD-FOR-CLIENTS`,
		Examples: "sigrun quorum up",
	}, nil)
	quorum.AddCommand(quorumUp, quorumtool.StatusCommand(env), reshard.Command(env))
	quorum.AddCommand(quorumtool.Commands(env, vfs.OS(""))...)

	help := helpCommand(env)
	root.SetHelpCommand(help)
	root.AddCommand(
		checkConfigCommand(env), console.Command(env, keepRunningInBackground), cluster, quorum,
		backup.Command(env), backup.RestoreCommand(env),
		migrate.Command(env, func(args []string) error { return printFindings(env.Out, args) }),
		versionCommand(env), completionCommand(env), help,
	)
	return root
}

// command returns the applet's entry in the tree, for help and completion.
func (a applet) command() *cobra.Command {
	cmd := &cobra.Command{Use: a.name, Short: a.summary, Example: a.examples, DisableFlagParsing: true}
	cmd.RunE = func(_ *cobra.Command, args []string) error { return cmdline.Exit(a.run(cmd.CommandPath(), args), nil) }
	cmd.SetHelpFunc(func(*cobra.Command, []string) {
		if a.name == "entrypoint" { // it would pass --help on to the server
			fmt.Print(entrypointUsage)
		} else {
			a.run(cmd.CommandPath(), []string{"--help"})
		}
		fmt.Printf("\nExamples:\n%s\n", cmdline.Indent(a.examples))
	})
	if a.name == "server" || a.name == "sentinel" {
		cmd.ValidArgsFunction = completeSettings
	}
	return cmd
}

func versionCommand(env *cmdline.Env) *cobra.Command {
	return env.Command(cmdline.Help{
		Use: "version", Short: "print the version, and the commit that it was built from",
		Examples: "sigrun version --json", Args: cmdline.Operands(0, 0, "no argument"),
	}, func([]string) error {
		commit, platform := version.Commit(), runtime.GOOS+"/"+runtime.GOARCH
		env.Out.Result("version", map[string]string{
			"sigrun": version.Sigrun, "commit": commit, "valkey": version.Valkey,
			"go": runtime.Version(), "platform": platform,
		}, "Sigrun %s (commit %s), compatible with Valkey %s, built with %s for %s",
			version.Sigrun, commit, version.Valkey, runtime.Version(), platform)
		return nil
	})
}

func completionCommand(env *cmdline.Env) *cobra.Command {
	cmd := cmdline.Help{
		Use: "completion SHELL", Short: "print the completion script for bash, zsh or fish",
		Long: "Prints the completion script for bash, zsh or fish. The deb and rpm packages install all three.",
		Examples: `sigrun completion bash > ~/.local/share/bash-completion/completions/sigrun
sigrun completion zsh > "${fpath[1]}/_sigrun"
sigrun completion fish > ~/.config/fish/completions/sigrun.fish`,
	}.Command()
	cmd.ValidArgs = []string{"bash", "zsh", "fish"}
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		switch strings.Join(args, " ") {
		case "bash":
			return cmd.Root().GenBashCompletionV2(env.Out.Out, true)
		case "zsh":
			return cmd.Root().GenZshCompletion(env.Out.Out)
		case "fish":
			return cmd.Root().GenFishCompletion(env.Out.Out, true)
		}
		return cmdline.Usage("expected bash, zsh or fish")
	}
	return cmd
}
