// Command sigrun is the server and its tools in one binary. The first argument or the
// program's name selects the role: a link named valkey-server or redis-server starts
// the server.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/seccomp"
)

// applet is one of the programs in the binary.
type applet struct {
	name    string // after "sigrun"
	summary string
	run     func(name string, args []string) int
}

var applets = []applet{
	{"server", "serve clients: sigrun server [FILE] [--name value]...", runServer},
	{"cli", "talk to a server: sigrun cli [OPTION]... [COMMAND [ARG]...]", runCLI},
	{"console", "open the web console: sigrun console [URL]", runConsole},
	{"sentinel", "monitor servers and fail over: sigrun sentinel FILE", runSentinel},
	{"cluster", "run a local cluster for development: sigrun cluster up", runCluster},
	{"quorum", "run a local group, add and remove shards, or repair a member", runQuorum},
	{"benchmark", "measure a server: sigrun benchmark [OPTIONS] [COMMAND ARGS...]", runBenchmark},
	{"check-config", "check a config file: sigrun check-config FILE", runCheckConfig},
	{"check-rdb", "check an RDB file: sigrun check-rdb FILE", runCheckRDB},
	{"check-aof", "check an append-only file: sigrun check-aof [--fix] FILE", runCheckAOF},
	{"backup", "back up a running server: sigrun backup [list|verify] STORE", runBackup},
	{"restore", "restore a backup: sigrun restore STORE --dir DIR | --target URL", runRestore},
	{"migrate", "move data from a running server: sigrun migrate [verify] SOURCE TARGET", runMigrate},
	{"entrypoint", "start a container as Valkey's image does: sigrun entrypoint [ARGS...]", runEntrypoint},
}

func main() {
	proc.HideSecrets(config.IsSecret)
	seccomp.EnableProbes()
	os.Exit(run(os.Args))
}

// run finds the applet that argv asks for and returns the exit status.
func run(argv []string) int {
	name := strings.TrimSuffix(filepath.Base(argv[0]), ".exe")
	if a := appletOfLink(name); a != nil {
		return a.run(argv[0], slices.Concat(linkOptions(a.name, argv[1:]), argv[1:]))
	}
	if len(argv) == 1 {
		usage(os.Stderr)
		return 1
	}

	word := argv[1]
	if a := findApplet(word); a != nil {
		return a.run(argv[0]+" "+word, argv[2:])
	}
	switch {
	case isVersion(word):
		printVersion("Sigrun")
		return 0
	case isHelp(word), word == "help":
		return runHelp(argv[0], argv[2:])
	}
	fmt.Fprintf(os.Stderr, "%s: unknown command %q.%s\n", name, word, suggest(word, appletNames()))
	usage(os.Stderr)
	return 1
}

// linkOptions returns the options that an applet gets under the name of a Valkey or Redis program. The probes of other
// projects' charts dial localhost whatever the certificate says, and a failing probe would restart a healthy server.
// They name their own authority. With those of the system, anybody could get a certificate for some name.
func linkOptions(applet string, args []string) []string {
	namesAuthority := slices.Contains(args, "--cacert") || slices.Contains(args, "--cacertdir")
	if namesAuthority && (applet == "cli" || applet == "benchmark") {
		return []string{"--no-verify-hostname"}
	}
	return nil
}

// appletOfLink returns the applet for a program name such as valkey-cli or redis-server, or nil.
func appletOfLink(name string) *applet {
	family, rest, _ := strings.Cut(name, "-")
	if family != "valkey" && family != "redis" {
		return nil
	}
	return findApplet(rest)
}

func findApplet(name string) *applet {
	for i := range applets {
		if applets[i].name == name {
			return &applets[i]
		}
	}
	return nil
}

func usage(w io.Writer) {
	fmt.Fprintln(w, "Usage: sigrun APPLET ...")
	fmt.Fprintln(w, "\nSigrun is an in-memory database for Valkey and Redis clients.\n\nApplets:")
	for _, a := range applets {
		fmt.Fprintf(w, "  %-12s  %s\n", a.name, a.summary)
	}
	fmt.Fprint(w, topicsUsage)
}

// reportUsage handles an error from parsing the options of command, and returns the exit status. For flag.ErrHelp it
// prints help and returns 0. Any other error is the user's mistake, and gives mistakeStatus.
func reportUsage(command, help string, err error, mistakeStatus int) int {
	if errors.Is(err, flag.ErrHelp) {
		fmt.Print(help)
		return 0
	}
	fmt.Fprintf(os.Stderr, "%[1]s: %[2]v\nTry '%[1]s --help'.\n", command, err)
	return mistakeStatus
}

func isVersion(arg string) bool { return arg == "-v" || arg == "--version" }

func isHelp(arg string) bool { return arg == "-h" || arg == "--help" }

// printVersion prints what a program of Valkey prints about itself.
func printVersion(program string) {
	fmt.Printf("%s v=%s sha=00000000:0 malloc=offheap bits=%d build=0 sigrun=%s\n",
		program, version.Valkey, strconv.IntSize, version.Sigrun)
}
