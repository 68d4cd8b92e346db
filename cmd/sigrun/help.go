package main

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/term"

	"sigrun/internal/base/spelling"
	"sigrun/internal/tools/reference"
)

const topicsUsage = `
Help:
  sigrun help APPLET      the options of an applet, such as backup
  sigrun help COMMAND     a command, such as SET or CONFIG GET
  sigrun help @GROUP      the commands of a group, such as @json; @ lists the groups
` + settingTopics

const settingTopics = `  sigrun help SETTING     a setting, such as maxmemory
  sigrun help @settings   the names of all settings that have an effect
  sigrun help @sigrun     the settings that Sigrun adds to those of Valkey
`

const serverUsage = `Usage: %s [FILE] [--name value]... [-]
  FILE           a valkey.conf or redis.conf; - reads one from standard input
  --name value   same as the line "name value" in the file, or the variable SIGRUN_NAME
  --sentinel     run as a Sentinel, which needs a writable FILE
  -v, --version  -h, --help

Common settings:
%s
More:
` + settingTopics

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

const entrypointUsage = `Usage: %s entrypoint [ARGS...]

The entrypoint of the container image. It starts the server if ARGS is empty, or
begins with a setting or a config file. Otherwise it runs ARGS as a command.
`

// runHelp explains an applet or a topic of the reference. "cluster" is the applet, and "CLUSTER" the command.
func runHelp(program string, words []string) int {
	if len(words) == 0 || words[0] == "help" || isHelp(words[0]) {
		usage(os.Stdout)
		return 0
	}
	topic := strings.TrimPrefix(strings.Join(words, " "), "--")
	text := manual().Help(topic)
	if topic == "entrypoint" { // it would pass --help on to the server
		fmt.Printf(entrypointUsage, program)
		return 0
	}
	if a := findApplet(words[0]); a != nil && (len(words) == 1 || text == "") {
		return a.run(program+" "+a.name, []string{"--help"})
	}
	if text == "" {
		fmt.Fprintf(os.Stderr, "There is no applet, command, setting or @group %q.%s\n",
			topic, suggest(topic, append(appletNames(), reference.Topics()...)))
		return 1
	}
	fmt.Print(text)
	return 0
}

// manual wraps lines only on a terminal, so that grep finds whole entries.
func manual() reference.Terminal {
	width, _, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		return reference.Terminal{}
	}
	return reference.Terminal{Width: width - 1}
}

// appletNames returns the words that may follow "sigrun".
func appletNames() []string {
	names := []string{"help"}
	for _, a := range applets {
		names = append(names, a.name)
	}
	return names
}

// suggest returns a sentence to append to the complaint about a word, or "".
func suggest(word string, names []string) string {
	if name := spelling.Closest(word, names); name != "" {
		return fmt.Sprintf(" Did you mean %q?", name)
	}
	return ""
}
