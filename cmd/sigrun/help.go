package main

import (
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sigrun/internal/tools/reference"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/report"
)

const helpExamples = `sigrun help backup verify  # a command of this program
sigrun help CONFIG GET     # a command of the server
sigrun help @json          # the commands of a group; @ lists the groups
` + settingTopics

const settingTopics = `sigrun help maxmemory      # a setting
sigrun help @settings      # the names of all settings that have an effect
sigrun help @sigrun        # the settings that Sigrun adds to those of Valkey
`

const serverUsage = `Usage: %s [FILE] [--name value]... [-]
  FILE           a valkey.conf or redis.conf; - reads one from standard input
  --name value   same as the line "name value" in the file, or the variable SIGRUN_NAME
  --sentinel     run as a Sentinel, which needs a writable FILE
  -v, --version  -h, --help

Common settings:
%s
More:
%s
With the deb and rpm packages, the data is in /var/lib/sigrun and the log in /var/log/sigrun.
`

var commonSettings = []string{
	"port", "bind", "requirepass", "dir", "save", "appendonly", "maxmemory", "maxmemory-policy", "replicaof",
	"quorum-members", "cluster-enabled", "metrics-port", "logfile",
}

const sentinelUsage = `Usage: %s FILE [--name value]...

Monitors primaries together with other Sentinels, and promotes a replica when one
fails. Run at least three, on different machines.

  FILE           a sentinel.conf; it must be writable, since it also holds the state
  --name value   a setting, such as --port (26379 by default), --bind or --logfile
  -v, --version  -h, --help

Common lines of FILE, of which only the first is needed:
  sentinel monitor NAME HOST PORT QUORUM     QUORUM Sentinels must agree on a failure
  sentinel down-after-milliseconds NAME MS   time without a reply until a server is down
  sentinel failover-timeout NAME MS          how long a failover may take
  sentinel auth-pass NAME PASSWORD           for the primary and its replicas

"sigrun help @sentinel" lists the commands of a running Sentinel.
`

const entrypointUsage = `Usage: sigrun entrypoint [ARGS...]

The entrypoint of the container image. It starts the server if ARGS is empty, or
begins with a setting or a config file. Otherwise it runs ARGS as a command.
`

// helpCommand explains a command or a topic of the reference. "cluster" is our command, and "CLUSTER" the server's.
func helpCommand(env *cmdline.Env) *cobra.Command {
	help := cmdline.Help{Use: "help [TOPIC]", Short: "explain a command or a setting", Examples: helpExamples}.Command()
	help.DisableFlagParsing = true // for a topic such as --maxmemory
	help.RunE = func(_ *cobra.Command, words []string) error {
		topic := strings.TrimPrefix(strings.Join(words, " "), "--")
		text := manual().Help(topic)
		cmd, rest, _ := help.Root().Find(slices.DeleteFunc(words, isHelp)) // it fails only for a root without Args
		if len(rest) == 0 || text == "" && cmd.HasParent() {
			return cmd.Help()
		}
		if text == "" {
			return errors.New("there is no such command, setting or @group." + cmdline.Suggest(topic, topics(cmd)))
		}
		_, err := io.WriteString(env.Out.Out, text)
		return err
	}
	help.ValidArgsFunction = func(_ *cobra.Command, words []string, _ string) ([]string, cobra.ShellCompDirective) {
		var next []string
		before := strings.Join(append(words, ""), " ")
		for _, topic := range topics(help.Root()) {
			if word, ok := strings.CutPrefix(topic, before); ok && !strings.Contains(word, " ") {
				next = append(next, word)
			}
		}
		return next, cobra.ShellCompDirectiveNoFileComp
	}
	return help
}

// topics returns what may follow "sigrun help".
func topics(root *cobra.Command) (all []string) {
	for _, cmd := range root.Commands() {
		if !cmd.Hidden {
			all = append(all, cmd.Name())
		}
		for _, sub := range cmd.Commands() {
			all = append(all, cmd.Name()+" "+sub.Name())
		}
	}
	return append(all, reference.Topics()...)
}

// completeSettings offers the settings as options, and otherwise files.
func completeSettings(_ *cobra.Command, _ []string, begun string) (options []string, _ cobra.ShellCompDirective) {
	for _, s := range reference.Settings() {
		if !s.NoEffect && begun != "" && strings.HasPrefix("--"+s.Name, begun) {
			summary, _, _ := strings.Cut(s.Text, ". ")
			options = append(options, cobra.CompletionWithDesc("--"+s.Name, summary))
		}
	}
	return options, cobra.ShellCompDirectiveDefault
}

// manual wraps lines only on a terminal, so that grep finds whole entries.
func manual() reference.Terminal { return reference.Terminal{Width: max(report.Width(os.Stdout)-1, 0)} }
