// Command sigrun is the server and its tools in one binary. The first argument or the
// program's name selects the role: a link named valkey-server or redis-server starts
// the server.
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/seccomp"
	"sigrun/internal/tools/benchmark"
	"sigrun/internal/tools/cli"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/report"
)

// applet is a program that has the syntax and the output of its counterpart in Valkey.
type applet struct {
	name, summary string
	run           func(name string, args []string) int
	examples      string
}

var applets = []applet{
	{"server", "serve clients", runServer, `sigrun server --maxmemory 256mb --maxmemory-policy allkeys-adaptive
systemctl restart sigrun-server  # the packaged service, after editing /etc/sigrun/sigrun.conf`},
	{"cli", "send commands to a Sigrun, Valkey or Redis server", runCLI,
		"sigrun cli -h db.example.com --askpass\nsigrun cli --scan --pattern 'user:*'"},
	{"sentinel", "monitor servers, and promote a replica when a primary fails", runSentinel,
		`sigrun sentinel sentinel.conf
systemctl enable --now sigrun-sentinel  # the packaged service, with /etc/sigrun/sentinel.conf`},
	{"benchmark", "measure the throughput and latency of a server", runBenchmark,
		"sigrun benchmark -t set,get -q"},
	{"check-rdb", "check an RDB file for corruption", runCheckRDB, "sigrun check-rdb dump.rdb --biggest 10"},
	{"check-aof", "check or repair an append-only file", runCheckAOF,
		"sigrun check-aof appendonlydir/appendonly.aof.manifest"},
	{"entrypoint", "start a container as Valkey's image does", runEntrypoint, "sigrun entrypoint --appendonly yes"},
}

func runCLI(name string, args []string) int {
	return cli.Run(name, args, os.Stdin, os.Stdout, os.Stderr)
}

func runBenchmark(name string, args []string) int {
	return benchmark.Run(name, args, os.Stdin, os.Stdout, os.Stderr)
}

func main() {
	proc.HideSecrets(config.IsSecret)
	seccomp.EnableProbes()
	os.Exit(run(os.Args))
}

// run runs the command that argv asks for, and returns the exit status.
func run(argv []string) int {
	name := strings.TrimSuffix(filepath.Base(argv[0]), ".exe")
	if a := appletOfLink(name); a != nil {
		return a.run(argv[0], slices.Concat(linkOptions(a.name, argv[1:]), argv[1:]))
	}
	if len(argv) > 1 {
		if a := findApplet(argv[1]); a != nil { // a server should not carry the tree of commands in its memory
			return a.run(argv[0]+" "+a.name, argv[2:])
		}
		if isVersion(argv[1]) {
			printVersion("Sigrun")
			return 0
		}
	}
	env := &cmdline.Env{In: os.Stdin, Out: report.New(os.Stdout, os.Stderr), Getenv: os.Getenv, Context: untilSignal}
	return env.Execute(commandTree(env), argv[1:])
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

func isVersion(arg string) bool { return arg == "-v" || arg == "--version" }

func isHelp(arg string) bool { return arg == "-h" || arg == "--help" }

// printVersion prints what a program of Valkey prints about itself.
func printVersion(program string) {
	fmt.Printf("%s v=%s sha=00000000:0 malloc=offheap bits=%d build=0 sigrun=%s\n",
		program, version.Valkey, strconv.IntSize, version.Sigrun)
}
